/** Writes the pair report of two runs. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { writePair } from "../../../../src/harness/report/pair/write.ts";
import {
  readEvents,
  readPlan,
  readSamples,
  readVerdict,
  writeEvents,
  writePlan,
  writeSamples,
  writeVerdict,
} from "../../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import type { exampleRun } from "../example.ts";

export const EXAMPLE = "reports/example";
export const example: ReturnType<typeof exampleRun> = {
  plan: readPlan(EXAMPLE),
  events: readEvents(EXAMPLE),
  samples: readSamples(EXAMPLE),
  verdict: readVerdict(EXAMPLE),
};
export const folder = temporaryFolder();

export function beside(a: typeof example, b: typeof example): string {
  const folders = Object.entries({ a, b }).map(([name, run]) => {
    const path = join(folder, name);
    mkdirSync(path, { recursive: true });
    writePlan(path, run.plan);
    writeEvents(path, run.events);
    writeSamples(path, run.samples);
    writeVerdict(path, run.verdict);
    return path;
  }) as [string, string];
  const path = writePair(...folders);
  assert.equal(path, join(folder, "b", "beside-a.html"));
  return path;
}
