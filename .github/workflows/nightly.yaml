name: Nightly
on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
    - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
      with: {go-version: "1.27", cache: false}
    - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      with: {init-shell: none}
    - run: rustup toolchain install
    - name: Make room
      # Docker's containerd conflicts with Ubuntu's, which the nodes use.
      run: |
        sudo rm -rf /usr/local/lib/android /usr/share/dotnet
        sudo apt-get remove --yes containerd.io
    - name: Choose the seed of the property tests
      # A re-run keeps the ID, and so repeats a failure.
      run: echo "PROPTEST_RNG_SEED=$GITHUB_RUN_ID" | tee --append "$GITHUB_ENV" "$GITHUB_STEP_SUMMARY"
    - name: Test
      # The nodes need root.
      run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" make test-all
