name: Release
on:
  push: {tags: ["v*"]}
permissions: {}
jobs:
  plugin-for-macos:
    runs-on: macos-15
    timeout-minutes: 45
    permissions: {contents: read}
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - run: rustup toolchain install
    - run: |
        for pair in aarch64:arm64 x86_64:amd64; do
          target=${pair%:*}-apple-darwin
          rustup target add "$target"
          cargo build --locked --release --package kubectl-mas --target "$target"
          mkdir -p "plugins/darwin_${pair#*:}"
          cp "target/$target/release/kubectl-mas" "plugins/darwin_${pair#*:}"
        done
        plugins/darwin_arm64/kubectl-mas lint -f examples/cpu-and-memory
    - uses: actions/upload-artifact@v4
      with: {name: plugins, path: plugins}
  release:
    needs: plugin-for-macos
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions: {contents: write, packages: write, id-token: write, attestations: write}
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.26", cache: false}
    - uses: mamba-org/setup-micromamba@v2
      with: {init-shell: none}
    - run: rustup toolchain install
    - name: Prepare
      run: |
        grep --line-regexp --fixed-strings "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml \
          || { echo "the tag $GITHUB_REF_NAME is not the version in Cargo.toml"; exit 1; }
        echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
        sudo apt-get update
        sudo apt-get install --yes buildah skopeo gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
    - uses: actions/download-artifact@v5
      with:
        name: plugins
        path: ${{ runner.temp }}/plugins
    - run: make release test-release OTHER_PLUGINS="$RUNNER_TEMP/plugins"
    # skopeo, Helm and cosign all read Docker's login.
    - uses: docker/login-action@v3
      with:
        registry: ghcr.io
        username: ${{ github.actor }}
        password: ${{ github.token }}
    - id: published
      run: |
        make publish sign
        echo "digest=$(cat target/release-work/image.digest)" >>"$GITHUB_OUTPUT"
    # A private repository can attest only with GitHub Enterprise Cloud.
    - uses: actions/attest-build-provenance@v3
      if: github.event.repository.visibility == 'public'
      with:
        subject-name: ${{ env.REGISTRY }}/metric-autoscaler
        subject-digest: ${{ steps.published.outputs.digest }}
    - uses: actions/attest-build-provenance@v3
      if: github.event.repository.visibility == 'public'
      with: {subject-checksums: dist/checksums.txt}
    - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/notes.md dist/*
      env:
        GH_TOKEN: ${{ github.token }}
