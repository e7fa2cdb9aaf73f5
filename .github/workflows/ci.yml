name: ci
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.26", check-latest: true, cache-dependency-path: "**/go.sum"}
    # Network namespaces and chroot need root.
    - run: sudo git config --system --add safe.directory '*'
    - run: sudo env "PATH=$PATH" .ci/run
    - run: sudo env "PATH=$PATH" .ci/deploy manifests image
  # The two commands of the README.
  readme:
    strategy:
      fail-fast: false
      matrix: {os: [macos-latest, windows-latest]}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.26", check-latest: true, cache-dependency-path: "**/go.sum"}
    - run: go run ./cmd/selkie demo
    - run: go test work
