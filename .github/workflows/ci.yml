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
    - run: sudo env "PATH=$PATH" make deploy
