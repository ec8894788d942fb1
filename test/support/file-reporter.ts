/**
 * A reporter for Node's test runner that lists the slowest files, and the command that repeats each failed one. It also
 * sets the runner's exit code if a name pattern has selected no test, which Node takes for a pass.
 */
import { resolve } from "node:path";
import type { TestEvent } from "node:test/reporters";
import { NONE_SELECTED, testPath } from "./tiers.ts";

const SLOW_MS = 5000;
/** How Node 20 reports a test that the pattern excludes. Later releases leave such a test out. */
const EXCLUDED = "test name does not match pattern";

export default async function* reportFiles(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const files: { readonly path: string; readonly durationMs: number; readonly passed: boolean }[] = [];
  let selected = 0;
  for await (const { type, data } of events) {
    if (type !== "test:complete") continue;
    // The runner reports each file as a test that is named after it.
    if (resolve(data.name) === data.file)
      files.push({ path: testPath(data.name), durationMs: data.details.duration_ms, passed: data.details.passed });
    else if (data.details.type !== "suite" && data.skip !== EXCLUDED) selected++;
  }
  if (selected === 0 && files.every(({ passed }) => passed)) process.exitCode ||= NONE_SELECTED;
  files.sort((first, second) => second.durationMs - first.durationMs);
  for (const { path, durationMs } of files)
    if (durationMs >= SLOW_MS) yield `slow: ${(durationMs / 1000).toFixed().padStart(3)} s  ${path}\n`;
  for (const { path, passed } of files) if (!passed) yield `again: npm run test:only -- ${path}\n`;
}
