/** Writes plans that inject one fault after the other, and checks that each took effect in a run that passed. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { RunEvent } from "../../../src/harness/model/events.ts";

/** A fault in plan syntax, without its times. */
export type Written = Readonly<Record<string, unknown>>;

/** A plan with each fault for `faultSeconds`, followed by `quietSeconds` without one. */
export function planWith(faults: readonly Written[], faultSeconds: number, quietSeconds: number, rest: object): string {
  const step = faultSeconds + quietSeconds;
  return JSON.stringify({
    name: "each-fault",
    seed: 1,
    phases: [
      {
        name: "steady",
        open: { ratePerSecond: 40 },
        duration: `${1 + faults.length * step}s`,
        mix: { "get-linearizable": 3, update: 7 },
      },
    ],
    faults: faults.map((fault, i) => ({
      ...fault,
      name: `f${i}`,
      phase: "steady",
      at: `${1 + i * step}s`,
      duration: `${faultSeconds}s`,
    })),
    ...rest,
  });
}

/** Asserts that the only run in `reports` injected, verified and healed `count` faults. */
export function assertAllTookEffect(reports: string, count: number): void {
  const [run = ""] = readdirSync(reports);
  const lines = readFileSync(join(reports, run, "events.jsonl"), "utf8")
    .trimEnd()
    .split("\n");
  const events = lines.map((line) => JSON.parse(line) as RunEvent);
  assert.deepEqual(
    events.filter(({ kind }) => kind === "fault-unproven"),
    [],
  );
  assert.equal(events.filter(({ kind }) => kind === "fault-healed").length, count);
}
