name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
jobs:
  trials:
    runs-on: ubuntu-latest
    timeout-minutes: 320
    steps:
      - uses: actions/checkout@v7
        with:
          # The step v2 builds an earlier release.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - uses: actions/setup-go@v7
        with:
          # The release whose standard library instrumented builds rewrite.
          go-version: "1.26"
          cache: false
      - run: bash .ci/nightly 300
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failed-runs
          path: |
            /tmp/faultline-maintenance-*-kept
            /tmp/faultline-ci-*
