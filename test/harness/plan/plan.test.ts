/** Tests the parsing and validation of plans. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { FAULT_KINDS } from "../../../src/harness/faults/catalogue.ts";
import { WORKLOAD_KINDS } from "../../../src/harness/load/catalogue.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { PlanError } from "../../../src/harness/plan/error.ts";
import { parsePlan, planJsonSchema, planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { memberFlags } from "../../../src/harness/run/launch/extra-targets.ts";

const quickstart = readFileSync("test/harness/plan/released-quickstart.yaml", "utf8");

function errorAfter(from: string, to: string): string {
  const text = quickstart.replace(from, to);
  assert.notEqual(text, quickstart, "the test changes the plan");
  try {
    parsePlan(text, "w.yaml", () => 7, BUILT_IN);
  } catch (error) {
    assert.ok(error instanceof PlanError, String(error));
    return error.message;
  }
  return assert.fail(`accepted: ${to}`);
}

test("shipped plans parse, and the seed is random only if the plan has none", () => {
  const plan = parsePlan(quickstart, "w.yaml", () => 7, BUILT_IN);
  assert.equal(plan.seed, 7);
  assert.equal(parsePlan(`${quickstart}\nseed: 9\n`, "w.yaml", () => 7, BUILT_IN).seed, 9);
  assert.deepEqual(plan.phases[3]?.loop, { kind: "open", ratePerSecond: 2400, arrivals: "poisson" });
  assert.deepEqual(plan.faults[0], {
    name: "partition-leader",
    fault: { kind: "partition", isolate: "leader" },
    phase: "steady",
    atMs: 11_000,
    durationMs: 5_000,
  });
  parsePlan(readFileSync("workloads/short.yaml", "utf8"), "short.yaml", () => 1, BUILT_IN);
});

test("each validation error is one line with file, line and column", () => {
  assert.match(errorAfter("members: 3", "member: 3"), /^w\.yaml:6:1 member: unknown setting; did you mean members\?$/);
  assert.match(
    errorAfter("deadline: 2s", "deadline: 2 sec"),
    /^w\.yaml:16:3 clients\.deadline: "2 sec" is not a duration/,
  );
  assert.match(errorAfter("    duration: 26s\n", ""), /^w\.yaml:\d+:\d+ phases\.3\.duration: required/);
  assert.match(
    errorAfter("phase: steady", "phase: stedy"),
    /^w\.yaml:45:5 faults\.0\.phase: no phase is named "stedy"/,
  );
  assert.match(errorAfter("at: 11s", "at: 25s"), /the fault ends after its phase/);
  assert.match(errorAfter("put: 9", "putt: 9"), /^w\.yaml:41:\d+ phases\.3\.mix\.putt: unknown setting/);
  assert.match(errorAfter("members: 3", "members: 1"), /the fault partition-leader needs at least 3 members/);
  assert.match(errorAfter("name: steady", "name: warm-up"), /duplicate phase name "warm-up"/);
  assert.match(
    errorAfter("watchersPerMember: 1", "watchersPerMember: 0"),
    /w\.yaml:\d+:\d+ checks\.2: requires watchers/,
  );
  const unwritten = quickstart.replaceAll(/, put: \d+/g, "");
  assert.throws(
    () => parsePlan(unwritten, "w.yaml", () => 7, BUILT_IN),
    /checks\.3: requires a phase whose mix has a put/,
  );
  assert.match(errorAfter("members: 3", "members: [3"), /^w\.yaml:\d+:\d+ /);
  assert.match(errorAfter("valueBytes: 256", "valueBytes: 4"), /w\.yaml:12:3 keys\.valueBytes: /);
});

test("a plan with leases and pauses parses, and invalid lease settings are rejected", () => {
  const text = readFileSync("workloads/bugs/etcd-15247.yaml", "utf8");
  const plan = parsePlan(text, "b.yaml", () => 7, BUILT_IN);
  assert.deepEqual(plan["leases"], {
    count: 64,
    ttlSeconds: 3,
    keepAliveEveryMs: 400,
    via: "every",
    abandon: false,
  });
  assert.deepEqual(plan.faults[0]?.fault, { kind: "pause", member: "leader" });
  assert.equal(plan.logLevel, "debug");
  const load = plan.phases.reduce((sum, { durationMs }) => sum + durationMs, 0);
  assert.ok(load <= 45_000, "the run stays under a minute, including launch and shutdown");
  const wrong = (from: string, to: string, error: RegExp): void =>
    assert.throws(() => parsePlan(text.replace(from, to), "b.yaml", () => 7, BUILT_IN), error);
  wrong("ttl: 3s", "ttl: 0s", /leases\.ttl: must be whole seconds, at least 1s/);
  wrong("keepAliveEvery: 400ms", "keepAliveEvery: 0s", /leases\.keepAliveEvery: must be at least 10ms/);
  wrong("ttl: 3s", "ttl: 1500ms", /leases\.ttl: must be whole seconds/);
  wrong(
    "keepAliveEvery: 400ms",
    "keepAliveEvery: 3s",
    /leases\.keepAliveEvery: must be at least 10ms and less than the ttl/,
  );
  wrong("abandon: false", "abandon: false, abandonedTtl: 5s", /leases\.abandonedTtl: has no effect with/);
  for (const ttl of ["0s", "1500ms", "11m"])
    wrong("abandon: false", `abandonedTtl: ${ttl}`, /leases\.abandonedTtl: must be whole seconds, from 1s to 10m/);
  const longLived = parsePlan(text.replace("abandon: false", "abandonedTtl: 1m"), "b.yaml", () => 7, BUILT_IN);
  assert.deepEqual(
    parsePlan(JSON.stringify(longLived), "plan.json", () => 7, BUILT_IN),
    longLived,
  );
  wrong("via: every", "via: all", /leases\.via/);
  const alone = text.replace("members: 3", "members: 1").replace("via: every", "via: followers");
  assert.throws(() => parsePlan(alone, "b.yaml", () => 7, BUILT_IN), /leases\.via: a single member has no follow/);
  wrong("leases: {", "# {", /checks\.0: requires the leases workload/);
  wrong(
    "pause: { member: leader }",
    "pause: { member: leader }, partition: { isolate: leader }",
    new RegExp(`faults\\.0: requires exactly one of ${FAULT_KINDS.map(({ name }) => `\`${name}\``).join(", ")}$`, "m"),
  );
});

test("members get the plan's etcd flags, except those that faultline reserves", () => {
  const text = readFileSync("workloads/bugs/etcd-20221.yaml", "utf8");
  const plan = parsePlan(text, "b.yaml", () => 7, BUILT_IN);
  assert.deepEqual(memberFlags(plan, BUILT_IN), { "--snapshot-count": 500 });
  const wrong = (from: string, to: string, error: RegExp): void =>
    assert.throws(() => parsePlan(text.replace(from, to), "b.yaml", () => 7, BUILT_IN), error);
  wrong("snapshot-count: 500", "data-dir: /tmp", /flags\.data-dir: faultline sets this flag itself/);
  wrong("snapshot-count: 500", "--snapshot-count: 100", /flags\.--snapshot-count: /);
});

test("unnamed faults are named by kind and target, and numbered in run order", () => {
  const fault = (phase: string, more = ""): string =>
    `  - { partition: { isolate: leader }, phase: ${phase}, at: 0s, duration: 1s${more} }\n`;
  const text = quickstart
    .replaceAll("    slices: 40\n", "")
    .replace(
      "name: linearizable capacity\n    closed: { concurrency: 60 }",
      "name: early\n    open: { ratePerSecond: 10 }",
    )
    .replace(/faults:\n[\s\S]*\n\n/, `faults:\n${fault("steady")}${fault("early")}${fault("steady", ", name: cut")}\n`);
  const names = (plan: string): readonly string[] =>
    parsePlan(plan, "w.yaml", () => 7, BUILT_IN).faults.map(({ name }) => name);
  assert.deepEqual(names(text), ["partition-leader-2", "partition-leader", "cut"]);
  assert.throws(
    () => names(text.replace("name: cut", "name: partition-leader")),
    /faults\.2\.name: duplicate fault name "partition-leader"/,
  );
  assert.throws(
    () => names(text.replace("name: cut", "name: a b")),
    /faults\.2\.name: must be at most 60 lower-case letters/,
  );
});

test("`slices` and `untilSteady` are refused where they would have no effect or a misleading one", () => {
  const cases = [
    ["    slices: 40\n", "", /phases\.2\.slices: requires an adjacent phase with `slices: 40`/],
    ["slices: 40", "slices: 5", /phases\.1\.slices: .*6/],
    ["2s\n    slices", "790ms\n    slices", /phases\.1\.slices: 40 slices of at least 20ms need a duration of 800ms/],
    ["duration: 26s", "duration: 26s\n    slices: 40", /phases\.3\.slices: requires a measured closed loop/],
    ["    measured: false\n", "", /phases\.0\.untilSteady: requires a closed loop with `measured: false`/],
    ["slices: 40", "slices: 40\n    untilFaultsEnd: true", /phases\.1\.untilFaultsEnd: cannot be combined/],
    ["untilSteady: 6s", "untilSteady: 1s", /phases\.0\.untilSteady: must be longer than `duration`/],
    [
      "steady\n    at: 11s\n    duration: 5s",
      "linearizable capacity",
      /name the first of them, "serializable capacity"/,
    ],
  ] as const;
  for (const [from, to, message] of cases) assert.match(errorAfter(from, to), message);
});

/** Parses the quickstart plan with these faults, given as YAML, and returns the parsed faults. */
function faultsOf(...faults: readonly string[]): Plan["faults"] {
  const written = faults.map((fault) => `  - { ${fault} }\n`).join("");
  const text = quickstart.replace(/faults:\n[\s\S]*?\n\n/, `faults:\n${written}\n`);
  return parsePlan(text, "w.yaml", () => 7, BUILT_IN).faults;
}

test("a fault starts and ends with its phase by default", () => {
  const cut = "partition: { isolate: leader }, phase: steady";
  const times = faultsOf(cut, `${cut}, at: 20s`, `${cut}, duration: 3s`, "pause: { member: leader }, phase: warm-up");
  assert.deepEqual(
    times.map(({ atMs, durationMs }) => [atMs, durationMs]),
    [
      [0, 26_000],
      [20_000, 6_000],
      [0, 3_000],
      [0, 1_500],
    ],
  );
  assert.throws(() => faultsOf(`${cut}, at: 26s`), /faults\.0\.at: the fault starts after its phase has ended/);
  assert.throws(() => faultsOf(`${cut}, duration: 0s`), /faults\.0\.duration: must be at least 1ms/);
  const part = "partition: { isolate: leader }, phase: linearizable capacity, at: 1s";
  assert.throws(
    () => faultsOf(part),
    /faults\.0\.phase: a fault that covers only part of a phase requires a measured open/,
  );
});

test("a latency's settings are parsed, and invalid combinations are rejected", () => {
  const ofLatency = (settings: string): object | undefined =>
    faultsOf(`latency: { ${settings} }, phase: steady`).map(({ name, fault }) => ({ name, ...fault }))[0];
  const defaults = { kind: "latency", member: null, direction: null, jitterMs: 0, kilobytesPerSecond: null };
  assert.deepEqual(ofLatency("between: members, delay: 20ms, jitter: 2ms"), {
    ...defaults,
    name: "latency-members",
    between: "members",
    delayMs: 20,
    jitterMs: 2,
  });
  assert.deepEqual(ofLatency("between: members, member: follower, direction: out, kilobytesPerSecond: 1250"), {
    ...defaults,
    name: "latency-members-follower-out",
    between: "members",
    member: "follower",
    direction: "out",
    delayMs: 0,
    kilobytesPerSecond: 1250,
  });
  const wrong: readonly (readonly [string, RegExp])[] = [
    ["between: members", /latency\.delay: required unless kilobytesPerSecond is set/],
    ["between: members, delay: 5ms, jitter: 6ms", /latency\.jitter: must be at most the delay/],
    ["between: members, delay: 11s", /latency\.delay: must be at most 10s/],
    ["between: members, delay: 5ms, direction: in", /latency\.direction: requires `between: members` and `member`/],
    [
      "between: clients, member: leader, delay: 5ms, direction: in",
      /latency\.direction: requires `between: members` and `member`/,
    ],
    ["between: members, kilobytesPerSecond: 0", /latency\.kilobytesPerSecond: must be at least 1$/],
    ["delay: 5ms", /latency\.between: required \(one of members, clients\)/],
  ];
  for (const [settings, line] of wrong) assert.throws(() => ofLatency(settings), line, settings);
});

test("client latency needs one member, and peer latency two", () => {
  const plan = (members: number, settings: string): Plan => {
    const few = quickstart.replace("members: 3", `members: ${members}`);
    const fault = `  - { latency: { ${settings}, delay: 5ms }, phase: steady }`;
    return parsePlan(few.replace(/faults:\n[\s\S]*?\n\n/, `faults:\n${fault}\n\n`), "w.yaml", () => 7, BUILT_IN);
  };
  plan(1, "between: clients");
  plan(1, "between: clients, member: leader");
  plan(2, "between: members");
  assert.throws(() => plan(1, "between: clients, member: follower"), /members: the fault .* needs at least 2 members/);
  assert.throws(() => plan(1, "between: members"), /members: the fault latency-members needs at least 2 members/);
});

test("a plan can have weighted value sizes, a rate ramp, and a phase that targets the leader", () => {
  const changed = (from: string, to: string): Plan =>
    parsePlan(quickstart.replace(from, to), "w.yaml", () => 7, BUILT_IN);
  const sized = changed("valueBytes: 256", "valueBytes: { 100: 9, 10000: 1 }");
  assert.deepEqual(sized.keys.valueBytes, { 100: 9, 10000: 1 });
  assert.deepEqual(
    parsePlan(planText(sized, BUILT_IN), "p", () => 7, BUILT_IN),
    sized,
  );
  assert.equal(changed("valueBytes: 256", "valueBytes: 1_000").keys.valueBytes, 1000);
  const ramp = changed("ratePerSecond: 2400,", "ratePerSecond: 100, to: 2400, steps: 4,");
  assert.deepEqual(ramp.phases[3]?.loop, { kind: "open", ratePerSecond: 100, arrivals: "poisson", to: 2400, steps: 4 });
  assert.equal(changed("name: steady\n", "name: steady\n    via: leader\n").phases[3]?.via, "leader");
  const each = changed("name: steady\n", "name: steady\n    via: { put: follower }\n");
  assert.deepEqual(each.phases[3]?.via, { put: "follower" });
  assert.deepEqual(
    parsePlan(planText(each, BUILT_IN), "p", () => 7, BUILT_IN),
    each,
  );
  const alone = quickstart.replace("members: 3", "members: 1").replace(/faults:\n[\s\S]*?\n\n/, "");
  for (const via of ["follower", "{ put: follower }"])
    assert.throws(
      () => parsePlan(alone.replace("name: steady\n", `name: steady\n    via: ${via}\n`), "w", () => 7, BUILT_IN),
      /phases\.3\.via: a single member has no followers/,
    );
  for (const [from, to, line] of [
    ["name: steady\n", "name: steady\n    via: { put: followers }\n", /phases\.3\.via\.put: /],
    ["name: steady\n", "name: steady\n    via: followers\n", /phases\.3\.via: /],
    ["valueBytes: 256", "valueBytes: 4", /keys\.valueBytes: .*16/],
    [
      "valueBytes: 256",
      "valueBytes: { 4: 1 }",
      /keys\.valueBytes: sizes must be whole numbers of bytes from 16 to 1048576/,
    ],
    ["valueBytes: 256", "valueBytes: { 100: 0 }", /keys\.valueBytes: at least one weight must be above 0/],
    ["ratePerSecond: 2400,", "ratePerSecond: 2400, steps: 4,", /phases\.3\.open\.steps: requires `to`/],
  ] as const)
    assert.match(errorAfter(from, to), line);
});

test("the schema for editors has a described key for each kind of fault and workload", () => {
  interface Described {
    readonly description?: string;
    readonly items?: { readonly properties: Readonly<Record<string, Described>> };
  }
  const { properties } = planJsonSchema(BUILT_IN) as { properties: Readonly<Record<string, Described>> };
  for (const { name, description: about } of FAULT_KINDS)
    assert.equal(properties["faults"]?.items?.properties[name]?.description, about);
  for (const { name, description: about } of WORKLOAD_KINDS) assert.equal(properties[name]?.description, about);
});

test("watchers request progress only if the plan says so", () => {
  assert.equal(parsePlan(quickstart, "w.yaml", () => 7, BUILT_IN).clients.progressEveryMs, null);
  const text = readFileSync("workloads/bugs/etcd-15220.yaml", "utf8");
  assert.equal(parsePlan(text, "b.yaml", () => 7, BUILT_IN).clients.progressEveryMs, 5);
  assert.throws(
    () => parsePlan(text.replace("progressEvery: 5ms", "progressEvery: 1ms"), "b.yaml", () => 7, BUILT_IN),
    /b\.yaml:\d+:\d+ clients\.progressEvery: must be at least 5ms/,
  );
});

test("input that is not a plan always throws PlanError", () => {
  for (const text of ["", "null", "[]", "7", "- a\n- b", "a: &x [*x]", "\u0000", "name: {}", "phases: 3"]) {
    assert.throws(() => parsePlan(text, "w.yaml", () => 1, BUILT_IN), PlanError, JSON.stringify(text));
  }
});

test("a fault's trigger must exist and must not form a cycle", () => {
  const after = (first: string, second: string): string =>
    `faults: [{ name: a, after: ${first}, pause: { member: leader }, phase: steady }, { name: b, after: ${second}, kill: { member: leader }, phase: steady }]\nx-old:`;
  const text = (first: string, second: string): string => quickstart.replace(/^faults:/m, after(first, second));
  const read = (first: string, second: string): Plan => parsePlan(text(first, second), "w.yaml", () => 7, BUILT_IN);
  assert.deepEqual(
    read("leader-change", "a").faults.map((fault) => fault.after),
    ["leader-change", "a"],
  );
  assert.throws(() => read("b", "a"), /would wait for itself/);
  assert.throws(
    () => read("leader-change", "c"),
    /must be `leader-change`, `snapshot`, `election`, `member-added`, `member-promoted`, `member-removed` or a fault's name \(a, b\)/,
  );
});
