/** The differential test's scenarios, and the form in which replies are compared. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { toleranceBetween } from "../../../../src/harness/conformance/differential/go-releases.ts";
import { normalized, type Reply } from "../../../../src/harness/conformance/differential/reply.ts";
import { scenariosFor } from "../../../../src/harness/conformance/differential/scenarios/catalogue.ts";
import { StoreState } from "../../../../src/harness/conformance/differential/state.ts";
import {
  call,
  formatStep,
  isCallOf,
  near,
  requestsTo,
  resolve,
} from "../../../../src/harness/conformance/differential/step.ts";
import { DEFAULT_TRAITS } from "../../../../src/harness/model/store-traits.ts";
import { AlarmAction, AlarmType } from "../../../../src/proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "../../../../src/proto/gen/rpc.ts";
import { slowTest } from "../../../support/effort.ts";

const ETCD = { isEtcd: true, goEtcdVersion: undefined, capabilities: [], traits: DEFAULT_TRAITS };

slowTest("the scenarios send every call, and a seed gives a scenario the same steps whichever others run", () => {
  const { offered } = scenariosFor([ETCD, ETCD], 1);
  const steps = offered.flatMap((scenario) => scenario.steps);
  for (const service of [Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch])
    for (const method of Object.values(service))
      assert.ok(
        steps.some((step) => isCallOf(step, method)),
        method.path,
      );
  const alone = (seed: number) => scenariosFor([ETCD, ETCD], seed, ["v2"]).offered[0]?.steps.map(formatStep);
  assert.deepEqual(alone(1), offered.find(({ name }) => name === "v2")?.steps.map(formatStep));
  assert.notDeepEqual(alone(1), alone(2));
});

test("only the put that exceeds the whole quota comes near it", () => {
  // This seed draws an oversized put.
  const steps = scenariosFor([ETCD, ETCD], 1383899567, ["alarms"]).offered.flatMap((scenario) => scenario.steps);
  const sizes = steps.flatMap((step) => requestsTo(KV.Put, step)).map(({ value }) => value.length);
  assert.deepEqual(
    sizes.filter((size) => size > 10_000),
    [4_000_000],
  );
});

test("only what both builds offer is sent", () => {
  const kine = { ...ETCD, isEtcd: false, traits: { profile: "kubernetes", deviations: [] } } as const;
  assert.deepEqual(
    scenariosFor([ETCD, kine], 1).offered.map(({ name, flags }) => [name, flags]),
    [["kubernetes", undefined]],
  );
  assert.deepEqual(scenariosFor([ETCD, { ...ETCD, goEtcdVersion: "3.6.0" }], 1, ["v2"]).unoffered, ["v2"]);
  const lacking = { ...ETCD, traits: { ...DEFAULT_TRAITS, lacks: ["lock.unlock"] } } as const;
  const [scenario] = scenariosFor([lacking, ETCD], 1, ["coordination"]).offered;
  assert.equal(
    scenario?.steps.some((step) => isCallOf(step, Lock.Lock)),
    false,
  );
});

test("a known change of Go etcd is left out only between releases on both sides of it", () => {
  const step = call(KV.Range, { key: "a", sortOrder: 7 as 0 });
  const skips = (...versions: (string | undefined)[]) => toleranceBetween(versions).skips(step, new StoreState());
  assert.deepEqual([skips("3.4.23", "3.7.5"), skips("3.4.23", undefined)], [true, true]);
  assert.deepEqual(
    [skips("3.7.3", "3.7.5"), skips("3.4.22", "3.4.23"), skips(undefined, undefined)],
    [false, false, false],
  );
});

test("relative revisions resolve to absolute ones at any depth of a request", () => {
  const request = { revision: near(-3), compare: [{ targetUnion: { kind: "modRevision", value: near(1) } }], limit: 7 };
  const resolved = { revision: 7, compare: [{ targetUnion: { kind: "modRevision", value: 11 } }], limit: 7 };
  assert.deepEqual(resolve(request, 10), resolved);
});

test("values that vary are equal, but not once they are lost or out of bounds", () => {
  const seen = (reply: Reply) => normalized(reply, { names: new Map(), elapsedSeconds: 5 });
  const cases: readonly (readonly [Reply, Reply, Reply])[] = [
    [{ dbSize: 1 }, { dbSize: 4096 }, { dbSize: -1 }],
    [{ version: "3.7.3" }, { version: "3.8.0" }, { version: "unknown" }],
    [
      { TTL: 599, grantedTTL: 600 },
      { TTL: 595, grantedTTL: 600 },
      { TTL: 300, grantedTTL: 600 },
    ],
    [{ keys: ["a", "b"] }, { keys: ["b", "a"] }, { keys: ["a"] }],
  ];
  for (const [one, same, other] of cases) {
    assert.deepEqual(seen(one), seen(same));
    assert.notDeepEqual(seen(one), seen(other));
  }
  assert.notDeepEqual(seen({ value: `${"x".repeat(999)}a` }), seen({ value: `${"x".repeat(999)}b` }));
});

test("a put under NOSPACE is left out only where a restart of etcd 3.4 could apply it", () => {
  const state = new StoreState();
  const skips = (version: string) => toleranceBetween([version, undefined]).skips(call(KV.Put, { key: "a" }), state);
  assert.equal(skips("3.4.23"), false);
  state.alarms.record({ action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE, memberId: 1n });
  assert.deepEqual([skips("3.4.23"), skips("3.5.0")], [true, false]);
  state.mayApplyAgain = false;
  assert.equal(skips("3.4.23"), false);
});

test("a write that reads a future revision is left out only where Go etcd would apply it again", () => {
  const success = [
    { request: { kind: "requestPut", value: { key: "a" } } },
    { request: { kind: "requestRange", value: { key: "a", revision: near(5) } } },
  ] as const;
  const skips = (mayApplyAgain: boolean) =>
    toleranceBetween(["3.4.22", "3.4.23"]).skips(
      call(KV.Txn, { success }),
      Object.assign(new StoreState(), { mayApplyAgain }),
    );
  assert.deepEqual([skips(true), skips(false)], [true, false]);
});
