name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
jobs:
  trials:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: bash .ci/nightly 180
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failed-runs
          path: |
            /tmp/faultline-maintenance-*-kept
            reports/*-drawn-*
