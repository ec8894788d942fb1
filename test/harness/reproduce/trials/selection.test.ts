/** Which failure `--check` selects, in `shrink` and in `bisect`. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { failureInRun } from "../../../../src/harness/reproduce/bisect/failure.ts";
import { isSpecific } from "../../../../src/harness/reproduce/trials/problems.ts";
import { requireSelectable, selectFailure } from "../../../../src/harness/reproduce/trials/selection.ts";
import { RUN_FILES } from "../../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { CRASH, EXPIRY, verdictOf, WRONG_TTL } from "../failures.ts";

test("a name selects by whole words, or else by the start of a crash signature", () => {
  const longer = { kind: "crash", site: "no room left" } as const;
  const outage = { kind: "liveness", cause: "unavailable" } as const;
  for (const [name, expected] of [
    [undefined, EXPIRY],
    ["lease", EXPIRY],
    ["lease (TTL)", WRONG_TTL],
    ["crash", longer],
    ["crash (no room)", CRASH],
    ["crash (no ro", longer],
    ["crash (no ro...)", longer],
    ["liveness", outage],
    ["leas", null],
    ["lease (T", null],
    ["cra", null],
    ["crash (room)", null],
    ["", null],
  ] as const)
    assert.equal(selectFailure([EXPIRY, WRONG_TTL, longer, CRASH, outage], name), expected, name);
});

test("bisect takes the start of a crash signature", (t) => {
  const folder = temporaryDirectory(t);
  const verdict = verdictOf({ crashed: ["n1", "n2"], crashReasons: ["nil pointer", "no room"] });
  writeFileSync(join(folder, RUN_FILES.verdict), JSON.stringify(verdict));
  writeFileSync(join(folder, RUN_FILES.events), "");
  assert.deepEqual(failureInRun(folder, "crash (no)"), CRASH);
  assert.throws(() => failureInRun(folder, "watch"), /"watch"; it has crash \(nil pointer\), crash \(no room\)$/);
});

test("--check must name a failure that the plan can have, and that the command can follow", () => {
  for (const check of ["watch", "watch (Ordered)", "crash (no room)", "liveness", "a member did not come back"])
    requireSelectable(check, ["watch"]);
  for (const check of ["wat", "watches", "linearizable", ""])
    assert.throws(() => requireSelectable(check, ["watch"]), /expected one of watch, crash, liveness$/);
  assert.throws(() => requireSelectable("liveness", ["watch"], isSpecific), /expected one of watch, crash$/);
});

test("--check must name a rule that its check has, unless that is a plugin's", () => {
  const follow = (check: string) => () => requireSelectable(check, ["watch", "linearizable"]);
  assert.throws(follow("watch (Orderd)"), /expected one of watch, watch \(Filter\), watch \(Ordered\)/);
  assert.throws(follow("linearizable (Ordered)"), /expected one of linearizable$/);
  assert.throws(follow("lease (Expiry)"), /expected one of watch, linearizable, crash, liveness$/);
  requireSelectable("own (Balance)", ["own"]);
});
