/** Every RPC, kind of fault and check is in an entry of `suite release`, or has a reason here for being in none. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { BUGS } from "../../../src/harness/policy/known-issues.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { randomPlan } from "../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import * as services from "../../../src/proto/gen/rpc.ts";
import { slowTest } from "../../support/effort.ts";
import { searchSpaceFor } from "../reproduce/hunt/generate/search-spaces.ts";

/** What no entry lists, by the reason. */
type Reasons = Readonly<Record<string, readonly string[]>>;

const RPC_REASONS: Reasons = {
  "only members send it, to each other, and every plan has several": Object.keys(services.Peer).map(
    (method) => `Peer.${method}`,
  ),
  "no row has it, but the permission sweep of `operations` sends it": ["Health.Watch"],
};

const DRAWN_BY_THE_HUNT = [
  "change-users",
  "clock",
  "corrupt",
  "cut-clients",
  "cut-link",
  "disk",
  "failpoint",
  "grow",
  "move-leader",
  "packet-loss",
  "power-loss",
  "quota",
  "replace-member",
  "ring",
  "rolling-restart",
  "save-snapshots",
  "shrink",
  "stop",
];

const FAULT_REASONS: Reasons = {
  "the hunt draws it": DRAWN_BY_THE_HUNT,
  "it needs an instrumented build, on which the hunt draws it": ["delay-locks", "kill-at-lock", "pause-at-lock"],
  "it acts on an application, not on the store": [
    "revoke-lease",
    "compact-watch",
    "reset-connections",
    "lose-response",
  ],
  "it only schedules the other kinds": ["nemesis"],
};

const CHECK_REASONS: Reasons = {
  "it checks an application, not the store": [
    "app-exclusion",
    "app-failover",
    "app-fencing",
    "app-view",
    "app-exits",
    "app-verify",
  ],
  "it checks the recipes of the client library, whose calls the checks `lock` and `lease` cover": ["recipes"],
  "it checks that another tool has restarted a member, not the store": ["restarted"],
};

const ROWS_FOLDER = "src/harness/conformance/rows";
const DRAWN_PLANS_MAX = 1000;

const { entries } = await loadSuite("release", { registry: BUILT_IN, against: "ts" });
/** The plans that run as they are written. A comparison and a hunt derive their own, and a bug plan may not run. */
const plans = entries.filter(({ kind }) => ["upgrades", "plans", "search"].includes(kind)).map(({ plan }) => plan);

/** A reason for something that an entry has, or that no longer exists, fails too. */
function assertScope(all: readonly string[], isInEntry: (name: string) => boolean, reasons: Reasons): void {
  assert.deepEqual(all.filter((name) => !isInEntry(name)).sort(), Object.values(reasons).flat().sort());
}

test("every RPC is sent by a row of the gate's conformance test, or has a reason", () => {
  assert.ok(entries.some(({ part }) => part === "conformance"));
  const source = readdirSync(ROWS_FOLDER).map((file) => readFileSync(join(ROWS_FOLDER, file), "utf8"));
  const code = source.join("\n").replaceAll(/\/\*.*?\*\/|\/\/[^\n]*|"[^"\n]*"/gs, "");
  const named = new Set(code.match(/\b[A-Z]\w+\.[A-Z]\w+/g));
  const rpcs = Object.entries(services).flatMap(([service, methods]) =>
    Object.keys(methods).map((method) => `${service}.${method}`),
  );
  assertScope(rpcs, (rpc) => named.has(rpc), RPC_REASONS);
});

test("every kind of fault is in a plan of the gate, or has a reason", () => {
  const injected = new Set(plans.flatMap(({ faults }) => faults.map(({ fault }) => fault.kind)));
  const kinds = BUILT_IN.faults.map(({ name }) => name);
  assertScope(kinds, (kind) => injected.has(kind), FAULT_REASONS);
});

test("every check is in a plan of the gate, or has a reason", () => {
  const checks = BUILT_IN.checks.map(({ name }) => name);
  assertScope(checks, (check) => plans.some((plan) => plan.checks.includes(check)), CHECK_REASONS);
});

slowTest("the gate's hunt draws the faults that are left to it", () => {
  assert.ok(entries.some(({ part, argument }) => part === "hunts" && argument === ""));
  const space = searchSpaceFor("ts", { includeKnownBugs: false });
  const undrawn = new Set(DRAWN_BY_THE_HUNT);
  for (let seed = 0; seed < DRAWN_PLANS_MAX && undrawn.size > 0; seed++)
    for (const { fault } of randomPlan(seed, "drawn", space).faults) undrawn.delete(fault.kind);
  assert.deepEqual([...undrawn], []);
});

test("every plan of a catalogued bug is in the gate, or has a reason", () => {
  const all = [...new Set(BUGS.flatMap((bug) => bug.plans))];
  assertScope(all, (plan) => entries.some(({ argument }) => argument === `bugs/${plan}`), {
    "it names another build, or a line of one": ["etcd-19557", "etcd-20793", "etcd-prev-kv"],
    "its trigger, a snapshot, did not come on etcd-ts": ["etcd-18055"],
  });
});

test("the suite pull-request is the core of the gate and its costs, without the runs on the previous build", () => {
  const read = (name: string) => parse(readFileSync(`workloads/${name}.yaml`, "utf8"));
  const inFull = (entry) => (typeof entry === "string" ? { plan: entry } : entry);
  const { core, upgrades, compare, hunts, search, bugs, ...release } = read("release");
  const { name, description, budget, plans: own, compare: costs, known = [], ...settings } = read("pull-request");
  assert.deepEqual(costs, compare.slice(1));
  assert.ok(settings.simulation.seeds < release.simulation.seeds);
  // A pull request must not fail for requests that its author cannot foresee.
  const { drawnSeed: _, ...conformance } = release.conformance;
  const corePlans = release.plans.map(inFull).filter((entry) => core.includes(entry.name ?? entry.plan));
  assert.deepEqual(core, ["simulation", "conformance", ...corePlans.map((entry) => entry.name ?? entry.plan)]);
  assert.deepEqual(
    { name, description, budget, ...settings, plans: own.map(inFull), known },
    {
      ...release,
      simulation: { ...release.simulation, seeds: settings.simulation.seeds },
      conformance,
      name,
      description,
      budget,
      plans: corePlans.map(({ comparePrevious: _, ...entry }) => entry),
      known: release.known.filter(({ plan }) => core.includes(plan)),
    },
  );
});
