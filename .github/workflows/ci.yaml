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
    - name: Cache the servers and tools
      uses: actions/cache@v4
      with:
        path: |
          ~/.cache/metricautoscaler/downloads
          ~/.cache/metricautoscaler/tools
        key: servers-${{ runner.arch }}-${{ hashFiles('Makefile', 'tools/make/*.mk', 'tools/servers/go/**', 'tools/servers/src/**') }}
    - name: Cache cargo's output
      uses: actions/cache@v4
      with:
        path: |
          ~/.cargo/registry
          ~/.cache/metricautoscaler/target
        key: cargo-${{ runner.arch }}-${{ hashFiles('rust-toolchain.toml') }}-${{ hashFiles('Cargo.toml', 'Cargo.lock') }}
        restore-keys: cargo-${{ runner.arch }}-${{ hashFiles('rust-toolchain.toml') }}-
    - name: Test
      # The tests of the testkit's isolation need root.
      run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" bash .ci/run
    - name: Let the runner read the caches
      run: sudo chown --recursive "$USER" ~/.cache/metricautoscaler ~/.cargo/registry
