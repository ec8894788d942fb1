/**
 * Crosses every key that asks for a verdict with every command that takes a plan, on a launched and on a running
 * cluster. Each answer is read from the plans that the command's own functions derive, and from what they say. Nothing
 * is launched or contacted.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { programFor } from "../../../src/commands/program.ts";
import { prepareCapacity } from "../../../src/harness/bench/capacity/prepare.ts";
import { prepareComparison } from "../../../src/harness/bench/compare/prepare.ts";
import { prepareCosts } from "../../../src/harness/bench/costs/prepare.ts";
import { readModePlans } from "../../../src/harness/bench/read-modes/benchmark.ts";
import { planUseOf } from "../../../src/harness/bench/read-modes/differences.ts";
import { differenceTexts } from "../../../src/harness/bench/read-modes/plan-use.ts";
import { withinBudget } from "../../../src/harness/bench/read-modes/time.ts";
import { workloadOf } from "../../../src/harness/bench/read-modes/workload.ts";
import { readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { EXIT } from "../../../src/harness/model/exit.ts";
import { isExternal, type Plan } from "../../../src/harness/model/plan.ts";
import { logPatternsOf } from "../../../src/harness/plan/log-patterns.ts";
import { planSchemas } from "../../../src/harness/plan/schema.ts";
import { settingTexts } from "../../../src/harness/plan/settings.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadBasePlan } from "../../../src/harness/reproduce/hunt/base-plan.ts";
import { randomPlan } from "../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import { searchSpaceOf } from "../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { commandPlan, droppedWithoutCommand } from "../../../src/harness/run/command-plan.ts";
import { exitCodeOfError } from "../../../src/harness/run/error.ts";
import { accessOf } from "../../../src/harness/run/launch/access.ts";
import { describeBuilds, refuseImpossible } from "../../../src/harness/run/launch/possible.ts";
import { uncheckedWarnings } from "../../../src/harness/run/left-out.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";
import {
  LAUNCHING_ONLY,
  OF_LOAD,
  OTHER_COMMANDS,
  OTHER_KEYS,
  OTHER_OPTIONS,
  REQUEST_OPTIONS,
  REQUESTS,
  type Request,
} from "./table.ts";

const FOLDER = temporaryFolder();

const RUNNING = "endpoints=127.0.0.1:1";
const PHASES = [
  { name: "steady", open: { ratePerSecond: 100 }, duration: "20s", mix: { put: 1, "get-linearizable": 1 } },
];
/** etcd serves the v2 API only with this flag. */
const FLAGS = { "enable-v2": true };

/** A plan as a command gets it. */
interface Given {
  readonly plan: string;
  readonly set: Readonly<Record<string, unknown>>;
  readonly target: string;
}

/** The plans that a command would run for a verdict, and what it would say at its start. */
interface Start {
  readonly plans: readonly Plan[];
  readonly said?: readonly (string | { readonly summary: string })[];
}

const load = ({ plan, set, target }: Given) => loadPlanFile(plan, { set: settingTexts(set), target, trust: true });
const sourcesOf = ({ plan, set }: Given) => ({ plan, set: settingTexts(set), safetyPlan: "safety" });

/** Each column is named after its command, which may be followed by a variant. */
const COLUMNS: Readonly<Record<string, (given: Given) => Promise<Start>>> = {
  async run(given) {
    const loaded = await load(given);
    accessOf(loaded, {});
    refuseImpossible(loaded);
    return { plans: [loaded.plan] };
  },
  async suite({ plan, set, target }) {
    const text = JSON.stringify({ name: "own", budget: "20m", mustFail: null, plans: [{ plan, set }] });
    const options = { registry: BUILT_IN, target: [target], trust: true, refusesImpossible: true };
    return { plans: (await loadSuite("-", options, text)).entries.map((entry) => entry.plan) };
  },
  async capacity(given) {
    const loaded = await load(given);
    const targets = [{ ...loaded, name: given.target, access: accessOf(loaded, {}) }];
    const [{ design }] = prepareCapacity({ targets, varied: {}, thresholds: [] }).subjects;
    return { plans: [design.planAt(design.range.min, 1)], said: design.leftOut };
  },
  async compare(given) {
    const { plan, dropped } = await prepareComparison(sourcesOf(given), { trust: true });
    // The thresholds of the compared plan only tell the liveness check which errors to allow.
    return { plans: [{ ...plan, thresholds: [] }], said: dropped };
  },
  async "read-modes"(given) {
    const loaded = await load(given);
    const config = {
      targets: [given.target],
      members: [1],
      delaysMs: [0],
      workload: workloadOf(loaded.plan, BUILT_IN),
    };
    const runs = readModePlans(withinBudget(config, undefined), BUILT_IN);
    return { plans: runs.map(({ plan }) => plan), said: differenceTexts(planUseOf(loaded, config, runs)) };
  },
  async hunt({ plan: argument, set, target }) {
    const { warnings, ...loaded } = await loadBasePlan(argument, { set: settingTexts(set), target, trust: true });
    const { plan: base, registry } = loaded;
    const space = searchSpaceOf({ registry, target: base.target, builds: describeBuilds(base.target, loaded), base });
    return { plans: [randomPlan(1, "drawn", space)], said: warnings };
  },
  async up(given) {
    const loaded = await load(given);
    return { plans: [], said: droppedWithoutCommand(loaded) };
  },
  async "up -- command"(given) {
    const { plan, dropped } = await commandPlan(await load(given), { command: ["app"], delayMs: 0, timeoutMs: 1000 });
    return { plans: [plan], said: dropped };
  },
};

/** `named` means that the command says at its start that it leaves the request out. No answer may be `ignored`. */
const ANSWERS = `
                     run      suite    capacity  compare  read-modes  hunt     up       up -- command
  load threshold     decided  decided  decided   named    named       named    named    named
  cluster threshold  decided  decided  decided   named    named       named    named    decided
  failOnLog          decided  decided  decided   decided  decided     decided  named    decided
  checks             decided  decided  decided   decided  decided     decided  named    named
  leases             decided  decided  decided   decided  named       decided  named    named
  kubernetes         decided  decided  decided   decided  named       decided  named    named
  locks              decided  decided  decided   decided  named       decided  named    named
  campaigns          decided  decided  decided   decided  named       decided  named    named
  api                decided  decided  decided   decided  named       decided  named    named
  v2                 decided  decided  decided   decided  named       decided  named    named
  recipes            decided  decided  decided   decided  named       decided  named    named
  apps               decided  decided  decided   named    named       decided  refused  refused`;

const ANSWERS_IF_RUNNING = `
                     run      suite    capacity
  load threshold     decided  decided  decided
  cluster threshold  decided  decided  decided
  failOnLog          refused  refused  refused
  checks             decided  decided  decided
  leases             decided  decided  decided
  kubernetes         refused  refused  refused
  locks              decided  decided  decided
  campaigns          decided  decided  decided
  api                decided  decided  decided
  v2                 refused  refused  refused
  recipes            decided  decided  decided
  apps               refused  refused  refused`;

/** The table's cells, by column and row. */
function cellsOf(table: string): Record<string, Record<string, string>> {
  const [columns, ...rows] = table
    .trim()
    .split("\n")
    .map((line) => line.trim().split(/ {2,}/));
  const answersOf = (index: number) => Object.fromEntries(rows.map(([row, ...answers]) => [row, answers[index]]));
  return Object.fromEntries(columns.map((column, index) => [column, answersOf(index)]));
}

function written(name: string, content: object): string {
  writeFileSync(join(FOLDER, name), JSON.stringify(content));
  return join(FOLDER, name);
}

/** The request in the user's own file, and on the command line for a shipped plan that lists its checks. */
function waysToAsk({ key, value }: Request, target: string): readonly Given[] {
  const own = written("own.yaml", { name: "own", flags: FLAGS, phases: PHASES, [key]: value });
  return [
    { plan: own, set: {}, target },
    { plan: "steady", set: { flags: FLAGS, [key]: value }, target },
  ];
}

async function answerOf(starting: Promise<Start>, { threshold, pattern, check }: Request): Promise<string> {
  const start = await starting.catch((error) => (exitCodeOfError(error) === EXIT.usage ? null : Promise.reject(error)));
  if (start === null) return "refused";
  const { plans, said = [] } = start;
  const isDecidedBy = (plan: Plan): boolean =>
    readThresholds(plan).thresholds.some(({ text }) => text === threshold) ||
    (logPatternsOf(plan).includes(pattern) && !isExternal(plan.target)) ||
    plan.checks.includes(check);
  if (plans.length > 0 && plans.every(isDecidedBy)) return "decided";
  const texts = said.map((one) => one.summary ?? one);
  return texts.some((text) => text.includes(threshold ?? pattern ?? check)) ? "named" : "ignored";
}

for (const [cluster, target, table] of [
  ["launched", "ts", ANSWERS],
  ["running", RUNNING, ANSWERS_IF_RUNNING],
])
  for (const [column, expected] of Object.entries(cellsOf(table)))
    slowTest(`${column} on a ${cluster} cluster decides, refuses or names whatever is asked`, async () => {
      const answers = {};
      for (const [row, request] of Object.entries(REQUESTS)) {
        const each = new Set();
        for (const given of waysToAsk(request, target)) each.add(await answerOf(COLUMNS[column](given), request));
        answers[row] = [...each].join(" or ");
      }
      assert.deepEqual(answers, expected);
    });

test("every key of a plan has a row, or asks for no verdict", () => {
  const rows = Object.values(REQUESTS).map(({ key }) => key);
  const known = new Set([...rows, "costs", ...OTHER_KEYS]);
  assert.deepEqual([...known].sort(), Object.keys(planSchemas(BUILT_IN).json.properties).sort());
  assert.doesNotMatch(ANSWERS + ANSWERS_IF_RUNNING, /ignored/);
});

slowTest("every command has a column, or a reason for none, and every option of a column is known", async () => {
  const commandsOf = async (name?: string) => (await programFor(name === undefined ? [] : [name], () => {})).commands;
  const commands = [];
  for (const stub of await commandsOf()) {
    const command = (await commandsOf(stub.name())).find((one) => one.name() === stub.name());
    commands.push(...(command.commands.length > 0 ? command.commands : [command]));
  }
  const columnsOf = (table: string) => new Set(Object.keys(cellsOf(table)).map((column) => column.split(" ")[0]));
  const crossed = columnsOf(ANSWERS);
  assert.deepEqual(new Set([...columnsOf(ANSWERS_IF_RUNNING), ...LAUNCHING_ONLY]), crossed);
  const known = [...crossed, ...Object.values(OTHER_COMMANDS).flat()];
  assert.deepEqual(known.sort(), commands.map((command) => command.name()).sort());
  for (const command of commands) {
    const [name, flags] = [command.name(), command.options.map(({ long }) => long)];
    const inputs = [...flags, ...command.registeredArguments.map((argument) => argument.name())];
    const takesPlan = inputs.some((input) => ["plan", "--plan", "--set"].includes(input));
    if (OTHER_COMMANDS["take no plan"].includes(name)) assert.equal(takesPlan, false, name);
    if (!crossed.has(name)) continue;
    const requesting = flags.filter((flag) => !OTHER_OPTIONS.includes(flag));
    assert.deepEqual(requesting.sort(), (REQUEST_OPTIONS[name] ?? []).toSorted(), name);
  }
});

slowTest("only a comparison takes a plan with costs, and it refuses whatever its cases would not decide", async () => {
  const given = { plan: "costs", set: {}, target: "ts" };
  for (const [column, start] of Object.entries(COLUMNS))
    if (column !== "compare") await assert.rejects(start(given), /`costs`/, column);
  const prepare = (set: object, more: object = {}) =>
    prepareCosts({ ...sourcesOf({ ...given, set }), ...more }, { trust: true });
  for (const [row, request] of Object.entries(REQUESTS)) {
    const starting = prepare({ [request.key]: request.value }).then(({ plan }) => ({ plans: [plan] }));
    assert.equal(await answerOf(starting, request), row === "failOnLog" ? "decided" : "refused", row);
  }
  await assert.rejects(prepare({}, { thresholds: "file" }), /: --thresholds /);
  await assert.rejects(prepare({}, { safetyPlan: "trial" }), /: --safety-plan /);
  const limit = ["cost.put.cpu 2x"];
  assert.equal((await prepare({}, { limit })).explicitLimits.length, 1);
  await assert.rejects(prepare({ "costs.cases": ["get"] }, { limit }), /costs\.cases/);
});

slowTest("the options that ask for a verdict reach the plans, or are refused", async () => {
  const given = { plan: written("own.yaml", { name: "own", phases: PHASES, thresholds: [OF_LOAD] }), set: {} };
  const unknown = "delete.steady.max < 7s";
  const namesUnknown = new RegExp(RegExp.escape(`"${unknown.split(" ")[0]}"`));
  for (const target of ["ts", RUNNING]) {
    const loaded = await loadPlanFile("steady", { target, thresholds: [OF_LOAD], thresholdFile: given.plan });
    assert.deepEqual(loaded.plan.thresholds, [OF_LOAD, OF_LOAD]);
    await assert.rejects(loadPlanFile(given.plan, { target, thresholds: [unknown] }), namesUnknown);
    const targets = [{ ...(await loadPlanFile("steady", { target })), name: target }];
    const search = (text: string) => prepareCapacity({ targets, varied: {}, thresholds: [text] }).subjects[0].design;
    assert.ok(search(OF_LOAD).thresholds.includes(OF_LOAD));
    assert.throws(
      () => search("get-serializable.serializable-capacity.max < 7s"),
      /\bphase "steady".*serializable-capacity/,
    );
  }
  const compare = (more: object) => prepareComparison({ ...sourcesOf(given), ...more }, {});
  const limit = "put.steady.p50 +10%";
  const { thresholds, limits, safety, dropped } = await compare({
    thresholds: given.plan,
    limit: [limit],
    safetyPlan: given.plan,
  });
  assert.deepEqual([thresholds.map(({ text }) => text), safety.thresholds, dropped], [[OF_LOAD], [OF_LOAD], []]);
  assert.ok(limits.some(({ text, required }) => text === limit && required));
  await assert.rejects(compare({ thresholds: written("more.yaml", [unknown]) }), namesUnknown);
  await assert.rejects(compare({ limit: ["delete.steady.p50 +10%"] }), /--limit/);
});

test("--set brings the checks of whatever it adds, and of nothing else", async () => {
  const checksWith = async (plan: string, set: Given["set"]) => (await load({ plan, set, target: "ts" })).plan.checks;
  const listed = ["linearizable", "serializable", "watch", "converged"];
  assert.deepEqual(await checksWith("trial", { members: 5 }), listed);
  assert.deepEqual(await checksWith("trial", { "clients.users": 1 }), [...listed, "auth"]);
  assert.deepEqual(await checksWith("trial", { "phases.steady.mix.look-back": 1 }), [...listed, "lists"]);
  const leases = REQUESTS.leases.value;
  assert.deepEqual(await checksWith("trial", { leases, "checks.+": "hashes" }), [...listed, "hashes", "lease"]);
  assert.deepEqual(await checksWith("trial", { leases, checks: ["watch"] }), ["watch"]);
  const own = written("own.yaml", { name: "own", phases: PHASES, leases, checks: ["watch"] });
  assert.deepEqual(await checksWith(own, { "leases.count": 3 }), ["watch"]);
  assert.deepEqual(await checksWith(own, { api: {} }), ["watch", "linearizable", "serializable", "lease", "lists"]);
});

test("a list of checks that leaves a workload or an application unchecked is reported", async () => {
  for (const [row, { key, value, check }] of Object.entries(REQUESTS)) {
    if (check === undefined || key === "checks") continue;
    const own = written("own.yaml", { name: "own", flags: FLAGS, phases: PHASES, checks: ["converged"], [key]: value });
    const said = async (set: Given["set"]) =>
      uncheckedWarnings((await load({ plan: own, set, target: "ts" })).plan, BUILT_IN).map(({ summary }) => summary);
    assert.match(
      (await said({})).join(),
      new RegExp(`^Not checked: the (workload ${key}|applications), .*${check}`),
      row,
    );
    assert.deepEqual(await said({ checks: null }), [], row);
  }
});
