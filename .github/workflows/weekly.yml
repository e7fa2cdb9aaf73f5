# Runs each part of .ci/release-check as a job of its own.
name: weekly
on:
  schedule: [{cron: "43 3 * * 6"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  list:
    runs-on: ubuntu-latest
    outputs: {parts: "${{ steps.list.outputs.parts }}"}
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - id: list
      run: echo "parts=$(.ci/release-check --list | jq -cnR '[inputs]')" >>"$GITHUB_OUTPUT"
  check:
    name: ${{ matrix.part }}
    needs: list
    strategy:
      fail-fast: false
      matrix: {part: "${{ fromJSON(needs.list.outputs.parts) }}"}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The scripts install their programs from Debian, and their network namespaces need privileges.
    container: {image: "golang:1.27-bookworm", options: --privileged --init}
    env: {PART: "${{ matrix.part }}", FUZZTIME: 1m}
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - run: git config --system --add safe.directory '*'
    # Hosted runners lack cgroup v1, which some parts of .ci/deploy need. A part that cannot run gets a warning.
    - run: |
        .ci/release-check "$PART" || { [ $? -eq 77 ] && echo "::warning::$PART could not run on this machine"; }
