# Runs faultline's pull-request suite on etcd-ts for each merge request on GitLab. Save this file as .gitlab-ci.yml, or
# add its job to the one that you have, and adapt the lines that are marked CHANGE. Set the CI/CD variable
# FAULTLINE_PACKAGE to the path or URL of faultline's tarball. The manual says how to build it: docs/guide/ci.md,
# "Installing".
faultline:
  # CHANGE: for Go etcd, an image that has Go as well as Node 26 or newer.
  image: node:26
  # CHANGE: allow for your builds, plus the suite's budget of 20 minutes, plus 10 minutes for `compare costs`, plus 15
  # minutes for a run that hangs.
  timeout: 60 minutes
  rules: [{ if: $CI_MERGE_REQUEST_ID }]
  script:
    - base=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
    - git fetch --depth 1 origin "${base:?}"
    - npm install --prefix .faultline --allow-git=root --allow-remote=root "${FAULTLINE_PACKAGE:?}"
    # faultline builds the change and its base from the clone.
    # CHANGE: for Go etcd, write etcd@git: in place of both ts@git:. For other stores, see docs/guide/ci.md, "Recipes".
    - .faultline/node_modules/.bin/faultline suite pull-request --target "ts@git:.#HEAD" --against "ts@git:.#$base" --junit reports/junit.xml
  artifacts:
    when: always
    # The other files of a run folder can contain secrets.
    paths: ["reports/**/*.html", "reports/**/pack.yaml"]
    reports: { junit: reports/junit.xml }
