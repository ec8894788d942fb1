name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
jobs:
  trials:
    runs-on: ubuntu-latest
    # The budget of .ci/nightly, and time to set up and to upload.
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v7
        with:
          # The step v2 builds an earlier release.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-go@v7
        with:
          # The release whose standard library instrumented builds rewrite.
          go-version: "1.27"
          cache: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      # The steps traefik and kubeadm install their programs with micromamba.
      - uses: mamba-org/setup-micromamba@v2
      # Many steps skip without root. sudo would replace the PATH, which has Node, Go, Python and micromamba.
      - run: sudo --preserve-env=GITHUB_STEP_SUMMARY env "PATH=$PATH" bash .ci/nightly 330
      # The upload runs without root, and could not read root's run folders.
      - if: failure()
        run: sudo find /tmp -maxdepth 1 -name 'faultline-*' -exec chown -hR "$(id -u)" {} +
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: failed-runs
          path: |
            /tmp/faultline-maintenance-*-kept
            /tmp/faultline-ci-*
