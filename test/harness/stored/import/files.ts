/** Writes histories to a temporary folder, and checks them through the library. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { check, type HistoryFormat, RunError, type Verdict } from "../../../../src/index.ts";
import { temporaryFolder } from "../../../support/resources.ts";

export const folder = temporaryFolder();

export function write(name: string, content: string | Uint8Array): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

export function checkContent(content: string | Uint8Array, format?: HistoryFormat): Promise<Verdict> {
  return check(write("h", content), { format });
}

export async function exitCodeOf(content: string | Uint8Array, format?: HistoryFormat): Promise<number> {
  return (await checkContent(content, format)).exitCode;
}

/** Removes the temporary folder from the paths in a message. */
export function relative(text: string): string {
  return text.replaceAll(`${folder}/`, "");
}

/** The one-line message with which a check is refused. */
export async function refusal(verdict: Promise<Verdict>): Promise<string> {
  const error = await verdict.catch((thrown: unknown) => thrown);
  assert.ok(error instanceof RunError, `expected a refusal, got ${JSON.stringify(error)}`);
  assert.doesNotMatch(error.message, /\n/);
  return relative(error.message);
}

/** Expands lines such as "0 invoke write 1" into EDN maps. */
export function edn(...events: readonly string[]): string {
  return events
    .map((event) => `${event.replace(/^(\S+) (\S+) (\S+) (.*)$/s, "{:process $1, :type :$2, :f :$3, :value $4}")}\n`)
    .join("");
}

/** Expands the same lines into the objects of elle-cli's JSON form. Their values may be integers, nil and vectors. */
export function jsonObjects(...events: readonly string[]): object[] {
  return events.map((event) => {
    const [process, type, f, ...rest] = event.split(" ");
    return { value: JSON.parse(rest.join(",").replaceAll("nil", "null")), f, process: Number(process), type };
  });
}

/** Expands the same lines into a log. */
export function log(...events: readonly string[]): string {
  return events
    .map((event) => `${event.replace(/^(\S+) (\S+) (\S+) /, "INFO  jepsen.util - $1\t:$2\t:$3\t")}\n`)
    .join("");
}
