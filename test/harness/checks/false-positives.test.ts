/**
 * `faultline check` on correct histories that were once reported as violations. Most were generated and shrunk by
 * `npm run program -- harness/checks/proof`. Those that need a state which no response shows cannot be decided.
 */
import { deepEqual, equal, match } from "node:assert/strict";
import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { faultlineInProcess } from "../../support/in-process.ts";

const FOLDER = "test/harness/checks/false-positives";
const DECIDED = [
  ...["compacted-for-other-clients", "deleted-twice-at-compaction"],
  ...["delete-of-other-clients-key", "delete-of-rewritten-key", "equal-values", "equal-values-on-different-leases"],
  ...["guessed-writer", "lease-already-exists", "lease-granted-again", "put-then-delete", "value-only-in-prev-kv"],
  "value-read-after-own-put",
];
const UNDECIDED = [
  "compaction-after-hidden-expiry",
  "rewrite-of-older-key",
  "lagging-member",
  "older-key",
  "older-lease",
  "older-lease-with-two-keys",
  "other-clients-older-key",
];

test("every history in the folder has an expected result", () => {
  deepEqual(
    readdirSync(FOLDER)
      .map((file) => basename(file, ".jsonl"))
      .sort(),
    [...DECIDED, ...UNDECIDED].sort(),
  );
});

for (const name of DECIDED)
  test(`${name} passes`, async () => {
    const { code, stdout, stderr } = await faultlineInProcess("check", join(FOLDER, `${name}.jsonl`));
    equal(code, 0, stdout + stderr);
  });

for (const name of UNDECIDED)
  test(`${name} is inconclusive, and the result says why`, async () => {
    const { code, stdout, stderr } = await faultlineInProcess("check", join(FOLDER, `${name}.jsonl`));
    equal(code, 3, stdout + stderr);
    const why =
      name === "other-clients-older-key"
        ? /a watcher saw the delete of k .* may be another client's/
        : /depend on the store's state before the history/;
    match(stdout.replace(/\s+/g, " "), why);
  });
