# Fresh seeds can find an old bug, so they run on a schedule and do not hold up a change.
name: soak
on:
  schedule: [{cron: "17 2 * * *"}]
permissions: {contents: read}
jobs:
  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.27", check-latest: true, cache-dependency-path: "**/go.sum"}
    - run: SEED="${GITHUB_RUN_NUMBER}000" .ci/release-check sim
  seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.27", check-latest: true, cache-dependency-path: "**/go.sum"}
    - run: make seeds SEED="${GITHUB_RUN_NUMBER}0000" SEEDS=5000 TIMES=2
