name: Release
on:
  push: {tags: ["v*"]}
permissions: {}
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
    - run: make release test-release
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
    - uses: actions/attest-build-provenance@v3
      with:
        subject-name: ${{ env.REGISTRY }}/metric-autoscaler
        subject-digest: ${{ steps.published.outputs.digest }}
    - uses: actions/attest-build-provenance@v3
      with: {subject-checksums: dist/checksums.txt}
    - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/notes.md dist/*
      env:
        GH_TOKEN: ${{ github.token }}
