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
    - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with: {go-version: "1.27", cache: false}
    - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      with: {init-shell: none}
    - run: rustup toolchain install
    - name: Make room
      run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
    - name: Cache the servers and tools
      uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with:
        path: |
          ~/.cache/metricautoscaler/downloads
          ~/.cache/metricautoscaler/tools
        key: servers-${{ runner.arch }}-${{ hashFiles('Makefile', 'tools/make/*.mk', 'tools/servers/go/**', 'tools/servers/src/**') }}
    - name: Cache cargo's output
      uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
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
