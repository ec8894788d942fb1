name: ci
on:
  push:
  pull_request:
jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/setup-go@v5
        with:
          # The release whose standard library instrumented builds rewrite.
          go-version: "1.26"
          cache: false
      - run: bash .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failed-steps
          path: /tmp/faultline-ci-*
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/setup-go@v5
        with:
          # The release whose standard library instrumented builds rewrite.
          go-version: "1.26"
          cache: false
      - run: bash .ci/run test integration e2e plans differential
