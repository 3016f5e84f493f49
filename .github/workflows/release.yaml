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
    - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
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
    - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
      with: {name: plugins, path: plugins}
  release:
    needs: plugin-for-macos
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions: {contents: write, packages: write, id-token: write, attestations: write}
    steps:
    - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with: {go-version: "1.27", cache: false}
    - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      with: {init-shell: none}
    - run: rustup toolchain install
    - name: Prepare
      run: |
        grep --line-regexp --fixed-strings "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml \
          || { echo "the tag $GITHUB_REF_NAME is not the version in Cargo.toml"; exit 1; }
        echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
        sudo apt-get update
        sudo apt-get install --yes buildah skopeo gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
    - uses: actions/download-artifact@634f93cb2916e3fdff6788551b99b062d0335ce0 # v5.0.0
      with:
        name: plugins
        path: ${{ runner.temp }}/plugins
    - run: make release test-release OTHER_PLUGINS="$RUNNER_TEMP/plugins"
    # skopeo, Helm and cosign all read Docker's login.
    - uses: docker/login-action@c94ce9fb468520275223c153574b00df6fe4bcc9 # v3.7.0
      with:
        registry: ghcr.io
        username: ${{ github.actor }}
        password: ${{ github.token }}
    - id: published
      run: |
        make publish sign
        echo "digest=$(cat target/release-work/image.digest)" >>"$GITHUB_OUTPUT"
    # A private repository can attest only with GitHub Enterprise Cloud.
    - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
      if: github.event.repository.visibility == 'public'
      with:
        subject-name: ${{ env.REGISTRY }}/metric-autoscaler
        subject-digest: ${{ steps.published.outputs.digest }}
    - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
      if: github.event.repository.visibility == 'public'
      with: {subject-checksums: dist/checksums.txt}
    - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/notes.md dist/*
      env:
        GH_TOKEN: ${{ github.token }}
