/** Which plans run whole, which in epochs, and which are refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_EPOCHS } from "../../../src/harness/model/plan.ts";
import { parsePlan, planText } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { epochsOf, lengthWarnings } from "../../../src/harness/run/history-size.ts";
import { whyImpossible } from "../../../src/harness/run/launch/possible.ts";

const COMPACTING = { compactions: { every: "1m" } };
const open = (ratePerSecond: number) => ({ open: { ratePerSecond } });

function modeOf(loop: object, duration: string, more: object = {}, registry = BUILT_IN) {
  const phases = [{ name: "steady", ...loop, duration, mix: { put: 1, "get-linearizable": 9 } }];
  const plan = parsePlan(JSON.stringify({ name: "long", phases, ...more }), "plan", () => 1, registry);
  for (const text of [planText(plan, registry), JSON.stringify(plan)])
    assert.deepEqual(
      parsePlan(text, "plan", () => 1, registry),
      plan,
    );
  const said = whyImpossible({ plan, registry }) ?? lengthWarnings(plan, registry).join();
  return { epochs: epochsOf(plan, registry), said };
}

test("a plan has epochs only if it asks for them or does not fit one history", () => {
  assert.deepEqual(modeOf(open(5000), "83m", COMPACTING), { epochs: null, said: "" });
  assert.deepEqual(modeOf(open(5000), "84m", COMPACTING), { epochs: DEFAULT_EPOCHS, said: "" });
  for (const asked of [{ epochs: {} }, { stopEarly: ["violation"] }])
    assert.deepEqual(modeOf(open(10), "1m", { ...COMPACTING, ...asked }), { epochs: DEFAULT_EPOCHS, said: "" });
});

test("a plan with many watchers gets epochs above 25,000,000 deliveries, although one history holds more", () => {
  const more = { ...COMPACTING, clients: { watchersPerMember: 1000 } };
  assert.deepEqual(modeOf(open(100), "27m", more), { epochs: null, said: "" });
  assert.deepEqual(modeOf(open(100), "28m", more), { epochs: DEFAULT_EPOCHS, said: "" });
});

test("keepalives that would fill a history get epochs, or a refusal if nothing compacts", () => {
  const more = { ...COMPACTING, leases: { count: 100, ttl: "5s", keepAliveEvery: "1s" } };
  assert.match(
    modeOf(open(10), "8h", { leases: more.leases }).said,
    /^plan long records about 2,880,000 lease requests/,
  );
  for (const asked of [{}, { epochs: {} }, { stopEarly: ["violation"] }])
    assert.deepEqual(modeOf(open(10), "8h", { ...more, ...asked }), { epochs: DEFAULT_EPOCHS, said: "" });
});

test("a plan that is sure to end at a limit is refused", () => {
  assert.match(modeOf(open(5000), "8h").said, /^plan long records about 144,000,000 operations.*no workload compacts/);
  const watched = (watchersPerMember: number, duration: string): string =>
    modeOf(open(1000), duration, { clients: { watchersPerMember } }).said;
  assert.match(watched(100, "1h"), /^plan.*54,000,000 watch events/);
  assert.equal(watched(1000, "6m"), "");
  assert.match(watched(1000, "12m"), /^plan.*108,000,000 deliveries of watch events, but one history holds 75,000,000/);
  assert.match(modeOf(open(50_000), "24h", COMPACTING).said, /at most 2,000,000,000 operations/);
});

test("a plan that may end at a limit says so beforehand", () => {
  assert.match(modeOf(open(10), "1h", { epochs: {} }).said, /^memory will not stay flat/);
  assert.match(modeOf({ closed: { concurrency: 8 } }, "1h").said, /add --set 'epochs=\{\}'/);
});

test("a plan that is too short for its threshold on growth says so beforehand", () => {
  for (const threshold of ["member.run.memory-growth < 20MB/h", "member.run.memory-rise <= 100%"]) {
    const more = { thresholds: [threshold] };
    assert.match(modeOf(open(10), "419s", more).said, /^the run cannot pass.* 7 minutes/);
    assert.equal(modeOf(open(10), "7m", more).said, "");
  }
});

test("a plan that may fit one history is not refused", () => {
  const whole = { epochs: null, said: "" };
  assert.deepEqual(modeOf(open(10), "3m", { api: { ratePerSecond: 10_000 } }), whole);
  assert.deepEqual(modeOf(open(1000), "1h", { clients: { watchersPerMember: 100, watchFrom: 1_000_000 } }), whole);
  for (const more of [{ api: {} }, { clients: { watchersPerMember: 200 }, checks: ["linearizable"] }]) {
    const { epochs, said } = modeOf(open(100), "8h", more);
    assert.equal(epochs, null);
    assert.match(said, /^the run may end early.*no workload compacts/);
  }
});

test("API servers whose lists would fill a history get epochs", () => {
  const kubernetes = { apiServers: 3, pageKeys: 50, listEvery: "250ms", compactEvery: "1s", keysPerLease: 500 };
  const more = { kubernetes, keys: { count: 100 } };
  assert.deepEqual(modeOf(open(10), "6m", more), { epochs: null, said: "" });
  assert.deepEqual(modeOf(open(10), "8h", more), { epochs: DEFAULT_EPOCHS, said: "" });
});

test("large lists count by what changes, up to the limits on keys and on a gRPC message", () => {
  const kubernetes = { apiServers: 3, pageKeys: 500, listEvery: "30s", compactEvery: "30s", keysPerLease: 500 };
  const withKeys = (count: number, valueBytes = 256): object => ({ kubernetes, keys: { count, valueBytes } });
  assert.deepEqual(modeOf(open(200), "6m", withKeys(150_000)), { epochs: null, said: "" });
  assert.deepEqual(modeOf(open(200), "8h", withKeys(150_000)), { epochs: DEFAULT_EPOCHS, said: "" });
  assert.throws(() => modeOf(open(200), "6m", withKeys(500_001)), /must be 2 to 500000/);
  assert.throws(() => modeOf(open(200), "6m", withKeys(150_000, 15_000)), /must fit a gRPC message of 2 GiB/);
});

test("a plugin's check gets the whole history, also in place of a built-in one", () => {
  const registry = { ...BUILT_IN, checks: BUILT_IN.checks.map((kind) => (kind.name === "watch" ? { ...kind } : kind)) };
  const { epochs, said } = modeOf(open(10), "1m", { ...COMPACTING, epochs: {} }, registry);
  assert.equal(epochs, null);
  assert.match(said, /no effect.*the check watch needs the whole history/);
  assert.match(modeOf(open(5000), "8h", COMPACTING, registry).said, /^plan long records.*the check watch/);
});
