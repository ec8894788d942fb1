# Runs your faultline suite on etcd-ts every night on GitHub Actions. Save this file as .github/workflows/nightly.yml,
# and adapt the lines that are marked CHANGE. The manual has more: docs/guide/ci.md, "A nightly suite on GitHub".
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
concurrency: faultline-history-${{ github.ref }}
permissions:
  contents: write
jobs:
  suite:
    runs-on: ubuntu-latest
    # CHANGE: allow for your builds, plus the suite's budget, plus 10 minutes if it has `compare costs` of a built-in
    # suite, plus 15 minutes for a run that hangs, plus the timeout of the step "Find the commit".
    timeout-minutes: 135
    outputs:
      save: ${{ steps.save.outcome }}
    steps:
      # The list of commits and the bisection need the whole history, and --against needs the tags.
      - uses: actions/checkout@v7
        with: { fetch-depth: 0 }
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      # faultline builds etcd-ts from the clone. CHANGE: for Go etcd, write etcd@git: in place of both ts@git: below,
      # and add the following step. For other stores, see docs/guide/ci.md, "Recipes".
      # - uses: actions/setup-go@v7
      #   with: { go-version: stable }
      # A hosted runner starts with an empty disk, so the suite's history and dashboard are kept in a branch.
      - name: Restore the history
        id: restore
        run: |
          mkdir -p reports
          branch=$(git ls-remote --heads origin faultline-history)
          if [ -n "$branch" ]; then
            git fetch origin faultline-history
            git archive --output "$RUNNER_TEMP/history.tar" FETCH_HEAD
            tar -x -f "$RUNNER_TEMP/history.tar" -C reports
          fi
      # CHANGE: OWNER and COMMIT to the repository and the commit of faultline, suite.yaml to your suite, and v1.0.0 to
      # your last release. If the suite's `--list` says that an entry needs root, add `root: true` beside `args`.
      - uses: OWNER/faultline/.github/actions/faultline@COMMIT
        id: suite
        with:
          args: suite suite.yaml --target ts@git:.#HEAD --against ts@git:.#v1.0.0 --new
      # Each save replaces the only commit of faultline-history. A run on a branch other than the default branch is
      # compared with the saved history, but is not added to it.
      - name: Save the history and the dashboard
        id: save
        if: >-
          !cancelled() && steps.restore.outcome == 'success' &&
          (github.event_name == 'schedule' ||
          github.ref == format('refs/heads/{0}', github.event.repository.default_branch))
        run: |
          export GIT_INDEX_FILE="$RUNNER_TEMP/history.index"
          git --work-tree reports --literal-pathspecs add --force --pathspec-from-file=- < reports/carry-over.txt
          tree=$(git write-tree)
          commit=$(git -c user.name=faultline -c user.email=faultline@example.com commit-tree -m History "$tree")
          git push --force origin "$commit:refs/heads/faultline-history"
      # The last line of the history is the suite's JSON, which has `bisect` if a failure is new. Its words are quoted
      # for the action, which splits them without a shell.
      - name: Read the command for the gravest new failure
        id: failure
        if: ${{ !cancelled() && (steps.suite.outputs.exit-code == '1' || steps.suite.outputs.exit-code == '2') }}
        continue-on-error: true
        run: >-
          tail -n 1 reports/history.jsonl |
          jq -r '.bisect.args // empty | "args=" + (@sh | gsub("[\r\n]"; " "))' >> "$GITHUB_OUTPUT"
      # Adds the commit to the job's summary, or the range that is left when the budget ends. The verdict stays that of
      # the suite. CHANGE: OWNER, COMMIT and `root` as above.
      - name: Find the commit
        if: ${{ !cancelled() && steps.failure.outputs.args }}
        continue-on-error: true
        timeout-minutes: 45
        uses: OWNER/faultline/.github/actions/faultline@COMMIT
        with:
          args: ${{ steps.failure.outputs.args }} --budget 30m
      # The other files of a run folder can contain secrets.
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: faultline
          path: |
            reports/**/*.html
            reports/**/pack.yaml
  # Publishes the whole branch faultline-history on GitHub Pages, also after a failed suite. The job is off by default,
  # because the reports contain keys and values from their runs, and a Pages site is usually public even if the
  # repository is private. To turn it on, see docs/guide/ci.md, "Publishing the dashboard".
  dashboard:
    needs: suite
    if: ${{ !cancelled() && vars.PUBLISH_DASHBOARD == 'true' && needs.suite.outputs.save == 'success' }}
    continue-on-error: true
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions: { contents: read, pages: write, id-token: write }
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
        id: history
        with: { ref: faultline-history, persist-credentials: false }
      - uses: actions/upload-pages-artifact@v5
        id: site
        with: { path: . }
      # Deploys the site under the commit of faultline-history, which is new every night. This has not been tested on
      # GitHub itself, so check the dashboard after a night without a commit. Two simpler ways may leave an old
      # dashboard online:
      # - actions/deploy-pages deploys under the workflow's commit, and its users report that a second deployment of one
      #   commit is not served: https://github.com/actions/deploy-pages/issues/383
      # - If faultline-history is the source for Pages, a push with GITHUB_TOKEN may not start a Pages build.
      - uses: actions/github-script@v8
        id: deploy
        env:
          ARTIFACT: ${{ steps.site.outputs.artifact_id }}
          COMMIT: ${{ steps.history.outputs.commit }}
        with:
          retries: 2
          script: |
            const route = `/repos/${context.repo.owner}/${context.repo.repo}/pages/deployments`;
            const { data } = await github.request(`POST ${route}`, {
              artifact_id: Number(process.env.ARTIFACT),
              pages_build_version: process.env.COMMIT,
              oidc_token: await core.getIDToken(),
            });
            core.setOutput("page_url", data.page_url);
            const deployment = `${route}/${data.id || process.env.COMMIT}`;
            for (let polls = 0; polls < 120; polls++) {
              await new Promise((resolve) => setTimeout(resolve, 5000));
              const status = (await github.request(`GET ${deployment}`).catch(core.warning))?.data.status;
              if (status === "succeed") return;
              if (/failed|cancelled|lost/.test(status)) throw new Error(`GitHub Pages reports ${status}`);
            }
            await github.request(`POST ${deployment}/cancel`);
            throw new Error("GitHub Pages has not finished in 10 minutes");
