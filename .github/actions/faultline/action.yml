name: faultline
description: Runs a faultline command against an etcd-v3 store, and fails the step unless the outcome is PASS.
inputs:
  args:
    description: >-
      The command and its options, such as `run quickstart --target ts@git:.#HEAD`. Split at white space; quotes
      group words, and nothing is expanded.
    required: true
  root:
    description: >-
      Whether to run faultline as root, through sudo. Its new files then go to the job's user, with their modes
      unchanged.
    default: "false"
outputs:
  exit-code:
    description: >-
      0 pass; 1 crash, liveness failure, threshold or regression; 2 consistency violation; 3 inconclusive; 130 cancelled.
    value: ${{ steps.faultline.outputs.exit-code }}
runs:
  using: composite
  steps:
    # The runner has checked out the whole repository at the action's ref, so that is the version that runs.
    # If the job has used the action before, the build exists: this step then sets no key, which skips the next three.
    - name: Compute the cache key
      id: entry
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH"
        [ -x ../../../dist/src/main.js ] || node cache-entry.mjs >>"$GITHUB_OUTPUT"
    - name: Restore the build
      id: restore
      if: steps.entry.outputs.key
      uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        key: ${{ steps.entry.outputs.key }}
        path: |
          ${{ steps.entry.outputs.root }}/dist/src
          ${{ steps.entry.outputs.root }}/node_modules
    - name: Build faultline
      id: build
      if: steps.entry.outputs.key && steps.restore.outputs['cache-hit'] != 'true'
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH/../../.."
        npm ci --include=dev --ignore-scripts --no-audit --no-fund
        npm run build
        # The cache needs no build tools. A job that has checked out faultline itself may still use them.
        [ -e .git ] || npm prune --omit=dev --no-save --ignore-scripts --no-audit --no-fund
    # actions/cache alone would save only after a successful job, and so never while the gate fails.
    - name: Save the build
      if: steps.build.outcome == 'success'
      uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        key: ${{ steps.entry.outputs.key }}
        path: |
          ${{ steps.entry.outputs.root }}/dist/src
          ${{ steps.entry.outputs.root }}/node_modules
    - name: Run faultline
      id: faultline
      shell: bash
      env:
        # Passed as a variable: text that is substituted into a script would be run by the shell.
        FAULTLINE_ARGS: ${{ inputs.args }}
        FAULTLINE_ROOT: ${{ inputs.root }}
      run: |
        main=main.js
        case "${FAULTLINE_ROOT:-false}" in
          true) [ "$(id -u)" -eq 0 ] || main=action/main.js ;;
          false) ;;
          *)
            echo "faultline: the action's input root must be true or false" >&2
            echo "exit-code=64" >>"$GITHUB_OUTPUT"
            exit 64
            ;;
        esac
        words=$(mktemp)
        printf '%s' "$FAULTLINE_ARGS" | xargs printf '%s\0' >"$words"
        args=()
        while IFS= read -r -d '' word; do args+=("$word"); done <"$words"
        rm "$words"
        # On a cancel or a timeout the runner signals only this shell: SIGINT, and SIGTERM 7.5 s later. Bash runs a trap
        # during `wait`, but not during a foreground command, and `wait` then returns before the child has ended.
        node "$GITHUB_ACTION_PATH/../../../dist/src/$main" "${args[@]}" &
        child=$!
        for signal in INT TERM HUP; do trap "waiting=yes; kill -$signal $child 2>/dev/null || true" "$signal"; done
        waiting=yes
        while [ "$waiting" = yes ]; do
          waiting=no code=0
          wait "$child" || code=$?
        done
        echo "exit-code=$code" >>"$GITHUB_OUTPUT"
        exit "$code"
