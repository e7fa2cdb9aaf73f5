name: govulncheck
on:
  push: {branches: [main]}
  pull_request:
  schedule: [{cron: "17 4 * * 1"}]
permissions: {contents: read}
jobs:
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.27", check-latest: true, cache-dependency-path: "**/go.sum"}
    - run: make vuln
