/** Resuming a bisection from its record. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { observationsOf, resumeRecord, saveRecord } from "../../../../src/harness/reproduce/bisect/record.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const VERSION_1 = `{"version":1,"question":"q","seed":7,"ratePerSecond":100,"builds":{"3.5.4":{"title":"3.5.4",
"observations":[{"kind":"failed","run":"first"},{"kind":"clean"},{"kind":"measured","a":1,"b":2},
{"kind":"inconclusive","reason":"a crash"},{"kind":"unbuildable","reason":"no network"}]}}}`;

test("a record resumes only its own question, and its failed builds are tried again", (t) => {
  const folder = temporaryDirectory(t);
  const file = join(folder, "bisect-runs.json");
  assert.throws(() => resumeRecord(folder, ["q"]), /is not the folder of a bisection$/);
  writeFileSync(file, VERSION_1);
  const record = resumeRecord(folder, ["q"]);
  const kinds = observationsOf(record, "3.5.4").map(({ kind }) => kind);
  assert.deepEqual(kinds, ["failed", "clean", "measured", "inconclusive"]);
  saveRecord(folder, record);
  assert.deepEqual(resumeRecord(folder, ["q"]), record);
  assert.throws(() => resumeRecord(folder, ["another"]), /is a bisection with other ends/);
  writeFileSync(file, VERSION_1.replace("first", "../first"));
  assert.throws(() => resumeRecord(folder, ["q"]), /is damaged: .*run: expected a path inside the folder/);
});
