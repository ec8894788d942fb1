/** The simulator itself: it is deterministic, does no real I/O, catches mutants and shrinks failing seeds. */
import assert from "node:assert/strict";
import dgram from "node:dgram";
import fs from "node:fs";
import net from "node:net";
import { test } from "node:test";
import { type Mutant, mutantOf, SIMULATED } from "../../src/mutants/catalogue.ts";
import { applyEdit, EDIT_FLAGS, formatEdit, NO_EDIT, parseEdit } from "../../src/sim/edit.ts";
import type { SeedResult } from "../../src/sim/model.ts";
import { scenarioOf } from "../../src/sim/scenario.ts";
import { shrink } from "../../src/sim/shrink.ts";
import { simulate } from "../../src/sim/simulation.ts";
import { nightlyTest, sized } from "../support/nightly.ts";

/** Most mutants are caught by one of the first three seeds, and the rarest by about one seed in ten. */
const SEEDS_MAX = 100;

async function traced(seed: number): Promise<{ readonly result: SeedResult; readonly trace: readonly string[] }> {
  const trace: string[] = [];
  const result = await simulate(scenarioOf(seed), {}, (line) => void trace.push(line));
  return { result, trace };
}

function explain({ seed, failure }: SeedResult): string {
  return `faultline sim --seed ${seed} --trace: ${failure?.kind}: ${failure?.text}`;
}

function named(name: string): Mutant {
  return mutantOf(name) ?? assert.fail(`there is a mutant ${name}`);
}

/** The result of the first seed that catches the mutant. */
async function caught(mutant: Mutant): Promise<SeedResult> {
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const result = await simulate(scenarioOf(seed), mutant);
    if (result.failure !== null) return result;
  }
  return assert.fail(`${mutant.name} was not caught by ${SEEDS_MAX} seeds`);
}

test("the unmodified server passes every check", async () => {
  for (let seed = 1; seed <= sized({ usual: 1, nightly: 6 }); seed++) {
    const result = await simulate(scenarioOf(seed));
    assert.equal(result.failure, null, explain(result));
    assert.deepEqual(result.undecided, [], `seed ${seed}`);
    assert.ok(result.simulatedMs >= scenarioOf(seed).healMs, `seed ${seed} outlasted its faults`);
    const { ok, failed, unknown } = result.operations;
    assert.ok(ok + failed + unknown >= 300, `seed ${seed} had ${ok + failed + unknown} operations`);
  }
});

test("a seed's faults are numbered by their position, by which a schedule names them", () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= 20; seed++) {
    const { faults } = scenarioOf(seed);
    assert.deepEqual(
      faults.map(({ number }) => number),
      [...faults.keys()],
    );
    for (const { fault } of faults) kinds.add(fault.kind);
  }
  assert.ok(kinds.isSupersetOf(new Set(["aim", "respite", "compact-log"])), [...kinds].join());
});

test("a seed always gives the same trace, and the same result with or without tracing", async () => {
  const first = await traced(21);
  assert.ok(first.trace.length > 1000);
  assert.deepEqual(await traced(21), first);
  assert.deepEqual(await simulate(scenarioOf(21)), first.result, "the digest without tracing is the same");
});

test("no real timer, socket, file or clock is touched", async (t) => {
  const touched: string[] = [];
  const poison = (holder: object, names: readonly string[]): void => {
    for (const name of names) {
      const real = (holder as Record<string, unknown>)[name] as (...args: unknown[]) => unknown;
      t.mock.method(holder as Record<string, () => unknown>, name, (...args: unknown[]) => {
        touched.push(name);
        return real(...args);
      });
    }
  };
  poison(globalThis, ["setTimeout", "setInterval", "setImmediate", "fetch"]);
  poison(net, ["connect", "createConnection", "createServer"]);
  poison(dgram, ["createSocket"]);
  poison(fs, ["open", "openSync", "readFileSync", "writeFileSync", "mkdir", "mkdirSync"]);
  poison(fs.promises, ["open", "readFile", "writeFile", "mkdir"]);
  poison(Date, ["now"]);
  poison(performance, ["now"]);
  poison(Math, ["random"]);
  const { failure } = await simulate(scenarioOf(5));
  t.mock.restoreAll();
  assert.equal(failure, null);
  assert.deepEqual(touched, []);
});

test("a failing seed is shrunk to a schedule that fails in the same way, and replays from its text form", async () => {
  const mutant = named("lose-last-record");
  const { seed } = await caught(mutant);
  const scenario = scenarioOf(seed);
  const shrunk = await shrink(
    scenario,
    (shorter) => simulate(shorter, mutant),
    () => {},
  );
  assert.equal(shrunk?.result.failure?.kind, "restart", `seed ${seed}`);
  assert.equal(shrunk?.edit.faults?.length, 1, "one restart is all it takes");
  assert.ok(shrunk.edit.leaseless && shrunk.edit.uncompacted, "and neither leases nor compaction");
  const again = parseEdit(formatEdit(shrunk.edit)) ?? assert.fail("the edit parses");
  assert.deepEqual(again, shrunk.edit);
  assert.deepEqual(await simulate(applyEdit(scenario, again), mutant), shrunk.result);
});

test("mutants are caught with the expected kind of failure", async () => {
  for (const [name, kinds] of [
    ["skip-sync", ["restart"]],
    ["read-locally", ["stale read", "check"]],
  ] as const) {
    const { seed, failure } = await caught(named(name));
    assert.ok(
      kinds.some((kind) => kind === failure?.kind),
      `${name} at seed ${seed}: ${failure?.kind}: ${failure?.text}`,
    );
  }
});

const RAFT_MUTANTS: readonly string[] = [
  "vote-twice",
  "ignore-log",
  "learner-votes",
  "unmatched-append",
  "truncate-always",
  "commit-earlier-terms",
  "overlapping-changes",
  "stale-transfer",
  "forget-members",
];

for (const mutant of SIMULATED) {
  // Each mutation of the Raft core breaks a different invariant, so none can be left to the nightly run.
  (RAFT_MUTANTS.includes(mutant.name) ? test : nightlyTest)(
    `a server that ${mutant.description} is caught`,
    async (t) => {
      const { seed, failure } = await caught(mutant);
      t.diagnostic(`seed ${seed}: ${failure?.kind}: ${failure?.text}`);
    },
  );
}

test("an edit round-trips through its text form, and malformed text is rejected", () => {
  for (const text of ["", "faults=", `faults=1,5 heal=2000 clients=3 ${EDIT_FLAGS.join(" ")}`])
    assert.equal(formatEdit(parseEdit(text) ?? assert.fail(text)), text);
  for (const text of ["fault=1", "faults=a", "heal=1,2", "calmer", "calm=1", "heal=-1"])
    assert.equal(parseEdit(text), null, text);
  assert.deepEqual(applyEdit(scenarioOf(3), NO_EDIT), scenarioOf(3));
});
