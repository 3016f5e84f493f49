name: CI
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.26", cache: false}
    - uses: mamba-org/setup-micromamba@v2
      with: {init-shell: none}
    - run: rustup toolchain install
    - name: Make room
      run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
    - name: Test
      # The tests of the testkit's isolation need root.
      run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" bash .ci/run
