/**
 * Tests the examples in the README and docs: plans parse, histories pass the checks, and command lines use existing
 * commands and options.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { Command } from "commander";
import { parseDocument } from "yaml";
import { programFor } from "../../src/commands/program.ts";
import { parseConfig } from "../../src/etcd/config/config.ts";
import { parseConfigFile } from "../../src/etcd/config/file.ts";
import type { World } from "../../src/etcdctl/context.ts";
import { run as runEtcdctl } from "../../src/etcdctl/program.ts";
import { readRecord } from "../../src/harness/history/records.ts";
import { parsePlan, planText } from "../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../src/harness/registry.ts";
import { checkHistory } from "../../src/harness/run/evaluate/evaluate.ts";
import { loadSuite } from "../../src/harness/suite/load.ts";
import { parseTargetFile } from "../../src/harness/targets/file/parse.ts";
import { temporaryFolder } from "../support/resources.ts";
import { type Block, type Example, readPage, readPages, wordsOf } from "./markdown.ts";
import { recipeBlocks, recipeCommands } from "./recipes.ts";

const folder = temporaryFolder();

const PAGES = readPages();
const RECIPES = recipeBlocks();
const BLOCKS = [...PAGES.flatMap(({ blocks }) => blocks), ...RECIPES];

/** A complete plan that supplies the missing keys when an example shows only a fragment. */
const BASE_PLAN = {
  name: "whole",
  keys: { prefix: "w/", count: 100, valueBytes: 64 },
  clients: { connectionsPerMember: 1, deadline: "1s" },
  leases: { count: 1, ttl: "4s", keepAliveEvery: "1s" },
  kubernetes: { apiServers: 1, pageKeys: 10, listEvery: "1s", compactEvery: "1s", keysPerLease: 10 },
  phases: [
    {
      name: "steady",
      open: { ratePerSecond: 10 },
      duration: "1h",
      mix: { put: 1, "get-linearizable": 1, "get-serializable": 1 },
    },
  ],
  faults: [{ partition: { isolate: "leader" }, phase: "steady", at: "1m", duration: "1m" }],
  checks: ["linearizable"],
};

/** Whether the YAML is a Kubernetes, Docker Compose, GitHub Actions or GitLab CI file. */
function isThirdParty(value: unknown, keys: readonly string[]): boolean {
  return (
    ["apiVersion", "services", "jobs"].some((key) => keys.includes(key)) ||
    keys.some((key) => Array.isArray((value as Record<string, { script?: unknown } | null>)[key]?.script))
  );
}

/** Returns what is wrong with a YAML example, or null if it is valid or belongs to another tool. */
async function yamlProblem({ place, text }: Block): Promise<string | null> {
  const value: unknown = parseDocument(text, { merge: true }).toJS();
  const keys = typeof value === "object" && value !== null ? Object.keys(value) : [];
  // A plan with plugins is run from an installed package, in test/system/package.
  if (isThirdParty(value, keys) || keys.includes("plugins")) return null;
  if (keys.some((key) => key.includes("-") && !key.startsWith("x-"))) {
    const config = parseConfigFile(text, place);
    return config.kind === "error" ? config.message : null;
  }
  try {
    if (keys.includes("roles") || keys.includes("commands")) {
      parseTargetFile(text, place);
      return null;
    }
    if (keys.includes("budget")) {
      const file = join(folder, "suite.yaml");
      writeFileSync(file, text);
      writeFileSync(join(folder, "plan.yaml"), JSON.stringify(BASE_PLAN));
      await loadSuite(file, { registry: BUILT_IN });
      return null;
    }
    const whole = keys.includes("phases") ? text : JSON.stringify({ ...BASE_PLAN, ...(value as object) });
    const plan = parsePlan(whole, place, () => 1, BUILT_IN);
    const again = parsePlan(planText(plan, BUILT_IN), "plan.yaml", () => 1, BUILT_IN);
    return isDeepStrictEqual(again, plan)
      ? null
      : `${place}: the plan changes when it is written to a run folder and read back`;
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * Returns what is wrong with a block of history records, or null. A block with a header must pass the checks; others
 * only need to parse.
 */
async function historyProblem({ place, text }: Block): Promise<string | null> {
  try {
    if (!text.startsWith('{"type":"history"')) {
      for (const line of text.split("\n")) readRecord(JSON.parse(line));
      return null;
    }
    const file = join(folder, "history.jsonl");
    writeFileSync(file, text);
    const { verdict, headline } = await checkHistory(file, BUILT_IN);
    return verdict === "valid" ? null : `${place} ${headline}`;
  } catch (error) {
    return `${place} ${(error as Error).message}`;
  }
}

/** Thrown to stop a command after its command line has parsed and before it does anything. */
class Parsed extends Error {}

async function commandProblem({ place, text }: Example): Promise<string | null> {
  const [program, ...argv] = wordsOf(text);
  const errors: string[] = [];
  const note = (line: string | Uint8Array): void => void errors.push(String(line).trim());
  try {
    if (program === "faultline") {
      const parser = await programFor(argv, () => undefined);
      parser.hook("preAction", () => {
        throw new Parsed();
      });
      captureErrors(parser, note);
      await parser.parseAsync(argv, { from: "user" });
    } else if (program === "etcd-ts" && argv[0] !== "snapshot") {
      const config = parseConfig(argv, {});
      if (config.kind === "error") note(config.message);
    } else if (program === "etcdctl-ts" || program === "etcd-ts") {
      const code = await runEtcdctl(argv, worldWithoutStore(note));
      if (code === 0) return null;
    } else note(`${program} is not a program of this package`);
  } catch (error) {
    if (error instanceof Parsed) return null;
    note((error as Error).message);
  }
  return errors.length === 0 ? null : `${place} ${text}: ${errors[0]}`;
}

function captureErrors(command: Command, note: (line: string) => void): void {
  command.exitOverride().configureOutput({ writeOut: () => undefined, writeErr: () => undefined, outputError: note });
  for (const child of command.commands) captureErrors(child, note);
}

/** A `World` that throws `Parsed` on any attempt to reach a store, which proves that the command line was accepted. */
function worldWithoutStore(note: (line: string | Uint8Array) => void): World {
  const world = { name: "etcdctl", environment: {}, out: () => undefined, error: note };
  return new Proxy(world, {
    get(target, name) {
      if (name in target) return target[name as keyof typeof target];
      throw new Parsed();
    },
  }) as unknown as World;
}

async function problemsOf<Item>(
  items: readonly Item[],
  problemOf: (item: Item) => Promise<string | null> | string | null,
): Promise<readonly string[]> {
  const problems: string[] = [];
  for (const item of items) {
    const problem = await problemOf(item);
    if (problem !== null) problems.push(problem);
  }
  return problems;
}

const isYaml = ({ language }: Block): boolean => /^ya?ml$/.test(language);
const isHistory = ({ text }: Block): boolean => text.startsWith('{"type":"');

test("every plan and configuration in the docs parses", async () => {
  const shown = BLOCKS.filter(isYaml);
  assert.ok(shown.length > 0);
  assert.deepEqual(await problemsOf(shown, yamlProblem), []);
});

test("every history in the docs passes the checks", async () => {
  const shown = BLOCKS.filter(isHistory);
  assert.ok(shown.some(({ text }) => text.startsWith('{"type":"history"')));
  assert.deepEqual(await problemsOf(shown, historyProblem), []);
});

test("every command line in the docs uses commands and options that exist", async () => {
  const shown = PAGES.flatMap(({ commands }) => commands);
  assert.ok(shown.length > 20);
  assert.deepEqual(await problemsOf(shown, commandProblem), []);
});

test("every CI recipe calls faultline, with commands and options that exist", async () => {
  for (const recipe of RECIPES) assert.notDeepEqual(recipeCommands(recipe), [], recipe.place);
  assert.deepEqual(await problemsOf(BLOCKS.flatMap(recipeCommands), commandProblem), []);
});

test("every example in the help uses commands and options that exist", async () => {
  const lines = readFileSync("test/commands/golden/help.txt", "utf8").match(/^ {2}faultline .*/gm) ?? [];
  const { commands } = readPage("help.txt", ["```", ...lines.map((line) => line.trim()), "```"].join("\n"));
  assert.equal(commands.length, 7);
  assert.deepEqual(await problemsOf(commands, commandProblem), []);
});

test("invalid examples are detected, both inline and in code blocks", async () => {
  const { blocks, commands } = readPage(
    "p.md",
    `Call \`faultline rum quickstart\` or \`faultline run quickstart --sed 7\`, not \`faultline\`.
\`\`\`
etcd-ts --nam n1   # a comment
$ node dist/src/main.js run quickstart --runtime dockr | head
etcdctl-ts --endpoints 127.0.0.1:2379 putt k v
etcdctl-ts put k v && etcdctl-ts get k
faultline run quickstart --target ts|etcd ...
\`\`\`
\`\`\`yaml
faults:
  - { pause: { member: leader }, phase: steady, at: 5, duration: 1s }
\`\`\`
\`\`\`yaml
data-dir: n1
heartbeat-interval: many
\`\`\`
\`\`\`json
{"type":"history","initialRevision":1}
{"type":"operation","client":0,"member":"n1","request":{"kind":"get","key":"a"},"startNs":1,"endNs":2,"outcome":{"kind":"ok","response":{"kind":"get","revision":7,"kv":null}}}
\`\`\`
`,
  );
  const wrongCommands = await problemsOf(commands, commandProblem);
  const found = wrongCommands.map((problem) => problem.split(" ", 1)[0]);
  assert.deepEqual(found, ["p.md:1", "p.md:1", "p.md:3", "p.md:4", "p.md:5"], wrongCommands.join("\n"));
  assert.match((await problemsOf(blocks.filter(isYaml), yamlProblem)).join("\n"), /faults\.0\.at: .*\n.*heartbeat/);
  assert.match((await problemsOf(blocks.filter(isHistory), historyProblem)).join("\n"), /Consistency violation/);
});
