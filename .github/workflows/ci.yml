name: ci
on:
  push:
  pull_request:
jobs:
  step:
    name: ${{ matrix.step }} on ${{ matrix.os }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest]
        # The steps of `.ci/run --list`. Each job runs the step `build` first. A job has a machine of its own, so
        # `pool` is divided into its tiers, and `docker` includes `docker-plan`. The night runs `knobs`.
        step:
          - test
          - thorough
          - integration
          - e2e
          - gate
          - plans
          - known-bug
          - differential
          - docker
          - package
          - simulator
        include:
          - { os: macos-latest, step: test }
          - { os: macos-latest, step: thorough }
          - { os: macos-latest, step: integration }
          - { os: macos-latest, step: e2e }
          - { os: macos-latest, step: plans }
          - { os: macos-latest, step: differential }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-go@v7
        with:
          # The release whose standard library instrumented builds rewrite.
          go-version: "1.27"
          cache: false
      - run: bash .ci/run ${{ matrix.step }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failed-${{ matrix.step }}-${{ matrix.os }}
          path: |
            /tmp/faultline-ci-*
            !/tmp/faultline-ci-*/checkout/node_modules
