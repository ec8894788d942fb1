/** The builder of printed commands: which consent a command gets, and that no other code builds one. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { BY_NAME, commandText, recordedArguments, restatedCommand } from "../../src/harness/invocation.ts";
import { afterRunning, missingConsent } from "../../src/harness/run/consent.ts";
import { loadPlanText } from "../../src/harness/run/plan-file.ts";
import { withRestatedCommands } from "../../src/harness/suite/folder/stored-commands.ts";

const BUILDER = "src/harness/invocation.ts";
const PHASES = "phases: [{ name: a, open: { ratePerSecond: 1 }, duration: 60s, mix: { put: 1 } }]";
const COMMANDS =
  "run|shrink|hunt|bisect|fixed|suite|merge|compare|check|report|pack|validate|fetch|up|sim|bench|conformance";
/** The ways to build a command by hand. A sentence may name a command, with placeholders but not with values. */
const BY_HAND: Readonly<Record<string, RegExp>> = {
  "a shell line of another program than git, zgrep or node": /\bshellLine\((?!"(?:git|zgrep|node)")/,
  "a value in the text of a command": new RegExp(
    `faultline (?:${COMMANDS})(?: (?:--?[\\w-]+|[A-Z]+)(?: [\\w-]+)?)* ?(?:['"]?\\$\\{(?![A-Z_]+\\})|" \\+)`,
  ),
  "a command after a program's text": new RegExp(`\\$\\{[\\w.]*[pP]rogram\\w*(?:\\(\\))?\\} (?:${COMMANDS})\\b`),
  "a list of words that starts with the program": new RegExp(`\\["faultline", (?:"(?:${COMMANDS})"|\\.\\.\\.)`),
  "an option after the text of a command": /\$\{[\w.]*(?:[cC]ommand|repeat|bisect)\} --/,
};

function waysIn(code: string): readonly string[] {
  return Object.keys(BY_HAND).filter((way) => BY_HAND[way].test(code));
}

async function planOf(more: string) {
  return (await loadPlanText(`name: p\n${PHASES}\n${more}`, "p.yaml", ".", { trust: true })).plan;
}

function upgrades(...targets: readonly string[]): string {
  return `faults: [${targets.map((to, i) => `{ upgrade: { to: "${to}" }, phase: a, at: ${i * 30}s }`).join(", ")}]`;
}

test("only the builder makes a faultline command line", () => {
  const files = readdirSync("src", { recursive: true, encoding: "utf8" })
    .map((name) => join("src", name))
    .filter((file) => file.endsWith(".ts") && ![BUILDER, "src/base/shell-word.ts"].includes(file));
  const found = files.flatMap((file) => waysIn(readFileSync(file, "utf8")).map((way) => `${file}: ${way}`));
  assert.deepEqual(found, [], `use commandText of ${BUILDER}`);
});

test("that rule recognizes each way to build a command by hand", () => {
  const value = (name: string): string => `$\{${name}}`;
  for (const code of [
    'shellLine("faultline", ["run", folder])',
    "shellLine(program, args)",
    `faultline sim --seed ${value("seed")}`,
    `faultline report ${value("folders")}`,
    '"faultline shrink " + folder',
    `${value("programText()")} shrink`,
    '["faultline", "run", folder].join(" ")',
    `${value("repeat")} --shrink`,
  ])
    assert.equal(waysIn(code).length, 1, code);
});

test("a command gets the consent that was given, as far as it takes it", () => {
  const given = { program: "node main.js", plugins: ["my check.js"], ownPlan: ["--target", "ts@git:."] };
  assert.equal(commandText(given, ["shrink", "r"]), "node main.js shrink r --plugin 'my check.js' --target ts@git:.");
  assert.equal(commandText(given, ["bisect", "r"]), "node main.js bisect r --plugin 'my check.js'");
  const trusted = { ...given, trust: true };
  assert.equal(commandText(trusted, ["run", "r"]), "node main.js run r --plugin 'my check.js' --trust");
  assert.equal(commandText(trusted, ["pack", "r"]), "node main.js pack r --trust");
  assert.equal(commandText(trusted, ["report", "r"]), "node main.js report r");
  assert.equal(commandText(BY_NAME, ["run", "r"]), "faultline run r");
});

test("a run's commands name exactly the builds that need consent, and never gain --trust", async () => {
  const expected = {
    "target: etcd@3.7.5": "",
    "target: ts@git:.#a": " --target 'ts@git:.#a'",
    "target: etcd@image:example/etcd:v1\nruntime: docker": " --target etcd@image:example/etcd:v1",
    [upgrades("ts@git:.")]: " --upgrade-to ts@git:.",
    [upgrades("ts@git:.", "ts")]: "",
    "env: { LD_PRELOAD: x.so }": "",
  };
  for (const [more, options] of Object.entries(expected))
    assert.equal(commandText(afterRunning(await planOf(more)), ["run", "r"]), `faultline run r${options}`);
});

test("the consent that a received plan lacks is the narrowest one", async () => {
  const fromGit = await planOf("target: ts@git:.");
  assert.equal(missingConsent(await planOf(""), BY_NAME), null);
  assert.equal(missingConsent({ ...fromGit, plugins: ["/a.js"] }, BY_NAME), "--plugin /a.js --target ts@git:.");
  assert.equal(missingConsent(fromGit, { ...BY_NAME, trust: true }), null);
  for (const more of ["env: { LD_PRELOAD: x.so }", upgrades("ts@git:.", "ts")])
    assert.equal(missingConsent(await planOf(more), BY_NAME), "--trust");
});

test("a stored command keeps only the program and the consent of its reader", () => {
  const stored = "node theirs.js run p --plugin a.js --plugin b.js --plugin=c.js --trust --seed 1";
  assert.equal(restatedCommand(stored, BY_NAME), "faultline run p --seed 1");
  assert.equal(
    restatedCommand(stored, { program: "mine", plugins: ["b.js", "d.js"], trust: true }),
    "mine run p --plugin b.js --trust --seed 1",
  );
  assert.equal(restatedCommand("faultline run p", { ...BY_NAME, trust: true }), "faultline run p");
  assert.equal(
    restatedCommand("touch a; faultline run $(id) '--tr'ust; b", BY_NAME),
    "faultline run '$(id)' '--trust;' b",
  );
  assert.equal(restatedCommand("faultline run '\r' '--trust'", BY_NAME), "faultline run '\r'");
  assert.equal(restatedCommand("npm run f -- run p", { program: "npm run f --" }), "npm run f -- run p");
  assert.equal(recordedArguments(stored), stored.replace("node theirs.js ", ""));
});

test("no command of a stored suite run keeps a consent that its reader has not given", () => {
  const [command, bisect] = ["theirs run p --trust", "theirs bisect p --trust"];
  const shrinkCommand = "theirs sim --seed 1 --shrink";
  const commands = { run: bisect, paired: { command: bisect, metrics: [] }, findings: [{ command: bisect }] };
  const entry = { command, bisect: commands, comparison: { bisect }, onsets: [{ bisect }], shrinkCommand };
  const suiteRun = { runs: [entry], bisect: { command: bisect, args: ["bisect", "p", "--trust"] } };
  const restated = JSON.stringify(withRestatedCommands(suiteRun, BY_NAME));
  assert.equal(
    restated,
    JSON.stringify({ runs: [entry] })
      .replaceAll("theirs", "faultline")
      .replaceAll(" --trust", ""),
  );
});
