/** What the process remembers of the values that applications have stored. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AppRecord } from "../../../src/harness/apps/model/checks.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { redact, withholdStoredValues } from "../../../src/harness/secrets/known.ts";

test("of many stored values that start alike, only those that a verdict quotes are kept, even if it cuts them", () => {
  const values = Array.from({ length: 100 }, (_, i) => `session-${1000 + i}-Zq9x`);
  const records = values.flatMap((value, revision): AppRecord[] => [
    { kind: "key", app: "app", atNs: 0, key: "a", value, revision },
    { kind: "line", app: "app", atNs: 0, instance: "app-n1", text: `loaded ${value}` },
  ]);
  const verdict = { whole: `its last line was "loaded ${values[1]}"`, cut: "loaded session-1002-Z…" };
  withholdStoredValues({} as Plan, records, verdict);
  assert.deepEqual(redact(verdict), { whole: 'its last line was "loaded _REDACTED_"', cut: "loaded _REDACTED_…" });
  assert.equal(redact(`loaded ${values[50]}`), `loaded ${values[50]}`);
});
