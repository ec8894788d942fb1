/**
 * Runs the data-driven Raft scenarios: every .txt file in this folder. A scenario has comments and blocks of commands,
 * each block followed by `----` and its expected output. `UPDATE=1` rewrites the expected output; review the diff
 * before committing it.
 */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PACKAGE_FOLDER } from "../../../../src/harness/host/package.ts";
import { COMMANDS, type Command, Scenario } from "./commands.ts";

const FOLDER = join(PACKAGE_FOLDER, "test/etcd/raft/scenarios");
const UPDATE = process.env["UPDATE"] === "1";

for (const file of readdirSync(FOLDER)
  .filter((name) => name.endsWith(".txt"))
  .sort()) {
  const path = join(FOLDER, file);
  const expected = readFileSync(path, "utf8");
  test(`${file}: ${expected.split("\n", 1)[0]?.replace("# ", "")}`, () => {
    const actual = runScenario(expected);
    if (UPDATE) writeFileSync(path, actual);
    else assert.equal(actual, expected, `${file} has different output (UPDATE=1 rewrites it)`);
  });
}

/** Runs a scenario and returns its text with the actual output. */
function runScenario(text: string): string {
  const scenario = new Scenario();
  const output: string[] = [];
  let inResults = false;
  let ran = false;
  const endBlock = (): void => {
    if (ran) output.push("----", ...(scenario.world.lines.length > 0 ? scenario.world.lines.splice(0) : ["ok"]));
    ran = false;
  };
  for (const line of text.trimEnd().split("\n")) {
    if (line === "----") inResults = true;
    else if (line === "") {
      endBlock();
      inResults = false;
      output.push("");
    } else if (!inResults) {
      output.push(line);
      if (line.startsWith("#")) continue;
      run(scenario, parse(line));
      ran = true;
    }
  }
  endBlock();
  return `${output.join("\n")}\n`;
}

function parse(line: string): Command {
  const [name = "", ...rest] = line.split(/\s+/);
  const options = new Map<string, string>();
  const words: string[] = [];
  for (const word of rest) {
    const [key, value] = word.split("=");
    if (key !== undefined && value !== undefined) options.set(key, value);
    else words.push(word);
  }
  return { name, words, options };
}

function run(scenario: Scenario, command: Command): void {
  const handler = COMMANDS[command.name];
  assert.ok(handler !== undefined, `unknown scenario command: ${command.name}`);
  handler(scenario, command);
}

/**
 * Finds the scenarios in the source tree by searching upwards, since the compiled tests have no .txt files beside them.
 */
