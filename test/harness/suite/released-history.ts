/** A suite's history that release 4c182dc0 wrote, before the method of measurement changed. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { filesystemOf, inspectMachine } from "../../../src/harness/host/environment.ts";
import { type FakeSuiteRunner, fakeSuiteRunner } from "./fake-runner.ts";

export const RELEASED = "test/harness/suite/4c182dc0";
export const SUITE = join(RELEASED, "suite.yaml");

/** The first `count` suite runs, moved to the past, to this host, and to a target that it is sure to have. */
export function withHistory(t: TestContext, count = 9): FakeSuiteRunner {
  const fake = fakeSuiteRunner(t);
  const text = readFileSync(join(RELEASED, "history.jsonl"), "utf8")
    .replaceAll("2026-12-30", "2020-12-30")
    .replaceAll('"target":"etcd"', '"target":"ts"')
    .replaceAll("calm.yaml on etcd", "calm.yaml on ts");
  const machine = { ...inspectMachine(), filesystem: filesystemOf(fake.reports), probes: [] };
  const lines = text.split("\n", count).map((line) => `${JSON.stringify({ ...JSON.parse(line), machine })}\n`);
  writeFileSync(join(fake.reports, "history.jsonl"), lines.join(""));
  return fake;
}
