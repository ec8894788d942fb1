/**
 * What each command prints and writes for fixed results. The golden files in this folder hold that wording, so that
 * other tests need not quote it. `npm run program -- commands/golden/transcripts` rewrites them.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { publishResult } from "../../../src/commands/shared/outputs.ts";
import { PACKAGE_FOLDER } from "../../../src/harness/host/package.ts";
import type { ResultDocument } from "../../../src/harness/report/document/result.ts";
import { faultlineInProcess, printedBy } from "../../support/in-process.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { messages } from "./messages.ts";
import { refusals } from "./refusals.ts";
import { RESULTS } from "./results.ts";
import { SCREENS } from "./screens.ts";

/** The command lines that need no cluster, by golden file. */
const COMMAND_LINES: Readonly<Record<string, readonly string[]>> = {
  help: ["--help", "run --help"],
  validate: ["validate short", "validate short --json"],
  plans: ["plans"],
  kinds: ["kinds"],
  check: ["check test/harness/checks/recorded/read-locally/history.jsonl.gz"],
  conformance: ["conformance --list --only delete"],
};

/** The golden files whose parts are ready to print. */
const TEXTS: Readonly<Record<string, () => readonly string[] | Promise<readonly string[]>>> = {
  ...SCREENS,
  refusals,
  messages,
};

export const GOLDEN_NAMES: readonly string[] = Object.keys({ ...RESULTS, ...TEXTS, ...COMMAND_LINES });

export function goldenFile(name: string): string {
  return `test/commands/golden/${name}.txt`;
}

/** The text that a golden file should have. */
export async function transcriptOf(name: string): Promise<string> {
  process.env["NO_COLOR"] = "1";
  delete process.env["GITHUB_ACTIONS"];
  process.env["FAULTLINE_PROGRAM"] = "faultline";
  const parts = [...((await TEXTS[name]?.()) ?? [])];
  for (const [title, result] of Object.entries(RESULTS[name] ?? {}))
    parts.push(`=== ${title}\n${await published(await result())}`);
  for (const line of COMMAND_LINES[name] ?? []) {
    const { code, stdout } = await faultlineInProcess(...line.split(" "));
    parts.push(`=== faultline ${line}\n--- exit code ${code}\n${line.endsWith("--json") ? outline(stdout) : stdout}`);
  }
  return parts.join("\n").replaceAll(join(PACKAGE_FOLDER, "docs"), "PACKAGE/docs");
}

async function published(result: ResultDocument): Promise<string> {
  const folder = temporaryFolder();
  const [junit, markdown] = [join(folder, "junit.xml"), join(folder, "summary.md")];
  const { code, stdout } = await printedBy(() => publishResult(result, { junit, markdown }));
  const json = await printedBy(() => publishResult(result, { json: true }));
  return [
    `--- exit code ${code}\n${stdout}`,
    `--- Markdown\n${readFileSync(markdown, "utf8")}`,
    `--- JUnit\n${readFileSync(junit, "utf8")}`,
    `--- JSON\n${outline(json.stdout)}`,
  ].join("");
}

/** A line for each top-level field, with each list cut to its first item: the field names, in a readable size. */
function outline(json: string): string {
  const cut = (_: string, value: unknown): unknown =>
    Array.isArray(value) && value.length > 1 ? [value[0], `${value.length - 1} more`] : value;
  return Object.entries(JSON.parse(json))
    .map(([field, value]) => `${field}: ${JSON.stringify(value, cut)}\n`)
    .join("");
}

if (process.argv[1] === import.meta.filename)
  for (const name of GOLDEN_NAMES) writeFileSync(goldenFile(name), await transcriptOf(name));
