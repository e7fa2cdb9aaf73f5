# Builds the files of a release. A maintainer publishes them: see docs/internals/releasing.md.
name: release
on:
  workflow_dispatch:
    inputs:
      version: {description: "such as v0.13.0", required: true}
      maintainer: {description: "of the packages, as Name <address>", required: true}
permissions: {contents: read}
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.27", check-latest: true, cache-dependency-path: "**/go.sum"}
    - run: .ci/tools nfpm syft
    - run: .ci/release "$VERSION" bin/release
      env: {VERSION: "${{ inputs.version }}", MAINTAINER: "${{ inputs.maintainer }}"}
    - uses: actions/upload-artifact@v4
      with: {name: release, path: bin/release}
