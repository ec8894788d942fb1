/** A reporter for Node's test runner that lists the slowest files, and the command that repeats each failed one. */
import { resolve } from "node:path";
import type { TestEvent } from "node:test/reporters";
import { testPath } from "./tiers.ts";

const SLOW_MS = 5000;

export default async function* reportFiles(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const files: { readonly path: string; readonly durationMs: number; readonly passed: boolean }[] = [];
  for await (const { type, data } of events) {
    // The runner reports each file as a test that is named after it.
    if (type !== "test:complete" || resolve(data.name) !== data.file) continue;
    files.push({ path: testPath(data.name), durationMs: data.details.duration_ms, passed: data.details.passed });
  }
  files.sort((first, second) => second.durationMs - first.durationMs);
  for (const { path, durationMs } of files)
    if (durationMs >= SLOW_MS) yield `slow: ${(durationMs / 1000).toFixed().padStart(3)} s  ${path}\n`;
  for (const { path, passed } of files) if (!passed) yield `again: npm run test:only -- ${path}\n`;
}
