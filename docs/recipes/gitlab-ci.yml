# Runs faultline's pull-request suite for each merge request on GitLab. Save this file as .gitlab-ci.yml, or add its job
# to the one that you have, and adapt the lines that are marked CHANGE. Set the CI/CD variable FAULTLINE_PACKAGE to the
# path or URL of faultline's tarball. The manual says how to build it: docs/guide/ci.md, "Installing".
faultline:
  # CHANGE: an image that has Node 26 or newer, and the tools that build your store. node:26 has no Go, so
  # for a fork of etcd, use an image that adds Go to it.
  image: node:26
  # CHANGE: allow for your builds, plus the suite's budget of 20 minutes, plus 10 minutes for `compare costs`, plus 15
  # minutes for a run that hangs.
  timeout: 60 minutes
  rules: [{ if: $CI_MERGE_REQUEST_ID }]
  script:
    # CHANGE: the command that builds your store as bin/etcd.
    - make build
    - base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
    - git fetch --depth 1 origin "${base:?}"
    - git worktree add --force --detach .base "$base"
    # CHANGE: the same command, run in .base. It builds the previous build, with which the suite compares yours.
    - make -C .base build
    - npm install --prefix .faultline --allow-git=root --allow-remote=root "${FAULTLINE_PACKAGE:?}"
    - .faultline/node_modules/.bin/faultline suite pull-request --target etcd=./bin/etcd --against etcd=.base/bin/etcd --junit reports/junit.xml
  artifacts:
    when: always
    # The other files of a run folder can contain secrets.
    paths: ["reports/**/*.html", "reports/**/pack.yaml"]
    reports: { junit: reports/junit.xml }
