/** The rules that read the target hold however the target is named, and a refused plan sends nothing. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { withTarget } from "../../../src/harness/plan/overrides.ts";
import { readTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { whyImpossible } from "../../../src/harness/run/launch/possible.ts";
import { loadPlanText, type PlanFileOptions } from "../../../src/harness/run/plan-file.ts";
import { planWarnings } from "../../../src/harness/run/plan-warnings.ts";
import { run } from "../../../src/index.ts";
import { faultline, Workspace } from "../../support/faultline.ts";

const PHASE = { name: "steady", open: { ratePerSecond: 50 }, duration: "2s", mix: { put: 1 } };
const PLAIN = { name: "plan", phases: [PHASE] };
const EDGE = { ...PLAIN, api: { edgeValues: true } };
const EDGE_REFUSAL = /api\.edgeValues: needs a cluster that faultline launches/;
const RULES = [
  [EDGE, EDGE_REFUSAL],
  [{ ...PLAIN, topology: { sites: ["a", "b"], rtt: "10ms" } }, /topology: cannot be set for an external cluster/],
  [{ ...PLAIN, phases: [{ ...PHASE, via: "follower" }] }, /via: a single member has no followers/],
] as const;

const place = new Workspace(JSON.stringify(EDGE));
let connections = 0;
const server = net.createServer((socket) => {
  connections++;
  socket.destroy();
});
let target = "";
before(async () => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  target = `endpoints=127.0.0.1:${(server.address() as net.AddressInfo).port}`;
});
after(() => {
  server.close();
  place.remove();
});

function load(plan: object, options: PlanFileOptions = {}) {
  return loadPlanText(JSON.stringify(plan), "plan.yaml", ".", options);
}

/** Loads the plan with the running cluster named in each way. */
function loadings(plan: object) {
  return [
    () => load({ ...plan, target }),
    () => load(plan, { target }),
    () => load(plan, { target, scale: { ratePerSecond: 40 } }),
    () => load(plan, { set: [`target=${target}`] }),
  ];
}

test("a rule about the target holds in the plan, for --target and --set, and in the library", async () => {
  for (const [plan, refusal] of RULES) {
    await load(plan);
    for (const loading of loadings(plan)) await assert.rejects(loading, refusal);
    await assert.rejects(run(plan, { target, out: place.reports }), refusal);
  }
  assert.equal(connections, 0);
});

test("a rule holds for a plan that gets its target after it has been loaded", async () => {
  for (const [written, refusal] of RULES) {
    const { plan, registry } = await load(written);
    const moved = withTarget(plan, readTarget(target, BUILT_IN.targets, "test"), registry);
    assert.match(whyImpossible({ plan: moved, registry }) ?? "", refusal);
  }
});

test("what merely has no effect on a running cluster gets a warning", async () => {
  const written = { ...PLAIN, flags: { "election-timeout": 5000 }, env: { GOGC: 50 }, peerTls: true };
  const expected = ["flags", "env", "peerTls"].map(
    (key) => `\`${key}\` does not change a cluster that is already running`,
  );
  for (const loading of loadings(written)) {
    const { plan, registry } = await loading();
    assert.equal(whyImpossible({ plan, registry }), null);
    assert.deepEqual(planWarnings(plan, registry), expected);
  }
  assert.deepEqual(planWarnings((await load(written)).plan, BUILT_IN), []);
});

test("no command sends edge values to a running cluster", async () => {
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(suite, JSON.stringify({ name: "suite", budget: "5m", targets: ["ts", target], plans: [place.plan] }));
  for (const [refusal, ...args] of [
    [EDGE_REFUSAL, "run", place.plan, "--target", target],
    [EDGE_REFUSAL, "suite", suite],
    [/is an external cluster/, "compare", "ts", target, "--plan", place.plan],
    [EDGE_REFUSAL, "hunt", "--target", target, "--plan", place.plan],
  ] as const) {
    const { code, stderr } = await faultline(...args, "--out", place.reports);
    assert.equal(code, 64, stderr);
    assert.match(stderr, refusal);
  }
  assert.equal(connections, 0);
});
