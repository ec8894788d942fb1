/** The progress that is shown while a history is checked. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { Progress } from "../../../src/commands/shared/progress.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { checkPath } from "../../../src/harness/run/check-path.ts";
import { temporaryFolder } from "../../support/resources.ts";

async function progressOf(t: TestContext, fixture: string): Promise<string> {
  const folder = temporaryFolder(t);
  cpSync(`test/harness/${fixture}`, folder, { recursive: true });
  const lines = new Set<string>();
  await checkPath(folder, BUILT_IN, false, { onProgress: (text) => lines.add(text) });
  return [...lines].join("\n");
}

test("the steps of a whole history count up to their total, also for a killed run", async (t) => {
  for (const fixture of ["stored/8f0eb037/whole", "run/killed-run"]) {
    const text = await progressOf(t, fixture);
    assert.match(text, /^checking [\d,]+ operations, step 1 of (\d+): .*\(replaying\).*step \1 of \1: \w+$/s);
  }
});

test("a run in epochs counts its epochs", async (t) => {
  assert.match(await progressOf(t, "stored/8f0eb037/epochs"), /checking epoch (\d+) of \1$/);
});

test("a quick check prints no status, and a slow one does not repeat a line at once", (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  for (const isTTY of [true, false]) {
    const written: string[] = [];
    const out = { isTTY, write: (text: string) => written.push(text.trim()) };
    const progress = new Progress(out as unknown as NodeJS.WriteStream, { isUsuallyQuick: true });
    for (const stepMs of [400, 4600, 1]) {
      nowMs += stepMs;
      progress.status("checking");
    }
    assert.deepEqual(written, ["5.0s checking"]);
  }
});
