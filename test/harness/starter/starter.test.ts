/** Tests the plans that `faultline init` derives from two readings of /metrics. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Exposition } from "../../../src/base/exposition.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { PlanError } from "../../../src/harness/plan/error.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { MemberRates } from "../../../src/harness/starter/member-rates.ts";
import { observedLoad } from "../../../src/harness/starter/observed-load.ts";
import { starterPlan } from "../../../src/harness/starter/plan-text.ts";
import { originOf } from "../../../src/harness/starter/sources.ts";
import { runs } from "../../support/effort.ts";

type Series = Readonly<Record<string, number>>;

const call = (method: string): string => `grpc_server_started_total{grpc_method="${method}",grpc_type="unary"}`;
const peer = (id: string): string => `etcd_network_peer_sent_bytes_total{To="${id}"}`;

/** One of three members: its share of the clients, and the changes of the whole cluster. */
const RATES: Series = {
  [call("Range")]: 200,
  [call("Put")]: 30,
  [call("Txn")]: 20,
  [call("LeaseGrant")]: 1,
  [peer("a")]: 9,
  [peer("b")]: 9,
  [peer("removed")]: 0,
  'grpc_server_msg_received_total{grpc_method="LeaseKeepAlive"}': 10,
  etcd_mvcc_put_total: 135,
  etcd_mvcc_delete_total: 15,
  etcd_debugging_mvcc_total_put_size_in_bytes: 135 * 1014,
  etcd_debugging_mvcc_events_total: 100,
};
const GAUGES: Series = {
  etcd_network_active_peers: 2,
  etcd_debugging_mvcc_keys_total: 5000,
  etcd_debugging_mvcc_watcher_total: 10,
  etcd_debugging_lease_granted_total: 1090,
  etcd_debugging_lease_revoked_total: 1000,
  etcd_debugging_lease_ttl_total_sum: 900,
  etcd_debugging_lease_ttl_total_count: 100,
};

/** The member `id` at `atSeconds`, if it started at `startedSeconds`. */
function reading(id: string, atSeconds: number, startedSeconds = 0, rates = RATES, gauges = GAUGES): Exposition {
  const counters = Object.entries(rates).map(([name, rate]) => `${name} ${rate * (atSeconds - startedSeconds)}`);
  const head = `# TYPE a gauge\netcd_server_has_leader 1\r\netcd_server_id{server_id="${id}"} 1`;
  const rest = Object.entries({ ...gauges, process_start_time_seconds: startedSeconds }).map((pair) => pair.join(" "));
  return new Exposition([head, ...counters, ...rest].join("\n"));
}

const ratesOf = (before: Exposition, after: Exposition): MemberRates =>
  new MemberRates({ source: "s", before, after, seconds: 100, endSeconds: 1100 });
const member = (id: string, rates = RATES, gauges = GAUGES): MemberRates =>
  ratesOf(reading(id, 1000, 0, rates, gauges), reading(id, 1100, 0, rates, gauges));
const parse = (text: string): Plan => parsePlan(text, "p", () => 1, BUILT_IN);
const planOf = (...members: readonly MemberRates[]): Plan => parse(starterPlan("p", observedLoad(members)));
const MIX = { "get-linearizable": 600, put: 90, update: 45, remove: 15 };

test("the example is a valid plan, also with everything in it that is commented out", () => {
  const text = starterPlan("p", null);
  assert.deepEqual(parse(text).faults, []);
  const plan = parse(text.replace(/^# (?=(flags|topology|leases|faults):)|^#(?= +- )/gm, ""));
  assert.deepEqual([plan.faults.length, plan.thresholds?.length, plan.topology?.rttMs], [1, 2, 40]);
});

test("the plan has the cluster's mix, sizes, keys, watchers and leases, from all members or from one", () => {
  const plan = planOf(member("1"), member("2"), member("3"));
  assert.deepEqual(plan.phases[1]?.mix, MIX);
  assert.deepEqual(plan.phases[1]?.loop, { kind: "open", ratePerSecond: 750, arrivals: "poisson" });
  assert.deepEqual([plan.members, plan.keys.count, plan.keys.valueBytes], [3, 5000, 1000]);
  assert.deepEqual([plan.clients.watchersPerMember, plan.clients.watchedKeys], [10, 333]);
  const leases = { count: 90, ttlSeconds: 9, keepAliveEveryMs: 3000, replaceEveryMs: 30_000 };
  assert.deepEqual(plan["leases"], { ...leases, via: "any", abandon: false });
  assert.deepEqual(planOf(member("1")), plan);
  assert.match(starterPlan("p", observedLoad([member("1")])), /1 of 3 members.*Unknown: the other members' clients/s);
});

test("a follower of etcd-ts counts the peer to which it sends nothing", () => {
  const rates = { [call("Range")]: 1, [peer("leader")]: 9, [peer("follower")]: 0 };
  assert.equal(planOf(member("1", rates, {})).members, 3);
});

test("puts that went to other members are counted from what was applied", () => {
  const rates = { ...RATES, [call("Put")]: 0, [call("Txn")]: 0 };
  assert.equal(planOf(member("1", rates)).phases[1]?.mix.put, 135);
});

test("after a restart the rates count from the new start, also if the counters have already passed their old values", () => {
  for (const firstStart of [0, 990]) {
    const restarted = ratesOf(reading("1", 1000, firstStart), reading("1", 1100, 1060));
    assert.deepEqual(planOf(restarted).phases[1]?.mix, MIX);
    assert.match(starterPlan("p", observedLoad([restarted])), /1 member restarted/);
  }
});

test("readings that would give wrong rates are refused", () => {
  assert.throws(() => ratesOf(reading("1", 1100), reading("1", 1000)), /older than the first/);
  assert.throws(() => ratesOf(reading("1", 1100, 1060), reading("1", 1000)), /older than the first/);
  assert.throws(() => ratesOf(reading("1", 1000), reading("2", 1100)), /different members/);
  assert.throws(() => ratesOf(new Exposition("<html>"), reading("1", 1100)), /not the metrics of an etcd member/);
  assert.throws(() => planOf(member("1"), member("1")), /named twice/);
  assert.throws(() => planOf(ratesOf(reading("1", 1000), reading("1", 1000))), /no key-value request/);
});

const COMMITTED = "etcd_server_proposals_committed_total";
const KEYS: Series = { etcd_debugging_mvcc_keys_total: 100 };
/** The mix of a cluster of one member. */
const mixOf = (rates: Series) => planOf(member("1", rates, KEYS)).phases[1]?.mix;
const warningsOf = (...members: readonly MemberRates[]): string =>
  (starterPlan("p", observedLoad(members)).match(/^# Warning: .*/gm) ?? []).join("\n");

test("a transaction is a write if it took a log entry, however many keys it changed", () => {
  const rates = { [call("Txn")]: 100, [call("Put")]: 10, etcd_debugging_lease_granted_total: 5 };
  assert.deepEqual(mixOf({ ...rates, [COMMITTED]: 15, etcd_mvcc_put_total: 10 }), { "get-linearizable": 100, put: 10 });
  for (const puts of [10, 40, 310]) {
    const mix = mixOf({ ...rates, [COMMITTED]: 45, etcd_mvcc_put_total: puts });
    assert.deepEqual(mix, { "get-linearizable": 70, put: 10, update: 30 });
  }
});

test("without the log, or after a restart, the store's changes tell which transactions wrote", () => {
  const rates = { [call("Txn")]: 100, etcd_mvcc_put_total: 30 };
  const mix = { "get-linearizable": 70, update: 30 };
  assert.deepEqual(mixOf(rates), mix);
  const log = { [COMMITTED]: 1e6 };
  const restarted = ratesOf(reading("1", 1000, 0, rates, log), reading("1", 1100, 1060, rates, log));
  assert.deepEqual(planOf(restarted).phases[1]?.mix, mix);
});

test("a busy cluster without gRPC counts is not idle", () => {
  const store = { etcd_mvcc_put_total: 60, etcd_mvcc_range_total: 40 };
  assert.deepEqual(mixOf(store), { "get-linearizable": 40, put: 60 });
  assert.deepEqual(mixOf({ ...store, [call("Put")]: 0 }), { "get-linearizable": 40, put: 60 });
  assert.deepEqual(mixOf({ ...store, etcd_server_range_duration_seconds_count: 7 }), {
    "get-linearizable": 7,
    put: 60,
  });
  assert.deepEqual(mixOf({ 'grpc_server_handled_total{grpc_method="Put"}': 5 }), { put: 5 });
  assert.throws(() => mixOf({ etcd_mvcc_put_total: 60 }), /count no requests/);
  assert.throws(
    () => ratesOf(reading("1", 1000, 0, store), reading("1", 1100)),
    /only one of the two scrapes has grpc/,
  );
});

test("sources that disagree or are missing get a warning, and those that nearly agree get none", () => {
  const cases: readonly (readonly [Series, RegExp])[] = [
    [{ [call("Put")]: 110 }, /^$/],
    [{ [call("Put")]: 90 }, /^$/],
    [{ [call("Put")]: 120 }, /the rest failed/],
    [{ [call("Put")]: 80 }, /explain 80\S* of the 100/],
    [{ [call("Txn")]: 20 }, /transactions write several keys/],
    [{ [call("Txn")]: 300 }, /200\S* of 300\S* transactions wrote nothing/],
    [{ etcd_mvcc_range_total: 1 }, /lack gRPC counts/],
    [{ [call("Put")]: 100, etcd_server_is_leader: 0 }, /as many members as were scraped/],
  ];
  for (const [rates, warning] of cases)
    assert.match(warningsOf(member("1", { ...rates, etcd_mvcc_put_total: 100 }, KEYS)), warning);
  assert.equal(warningsOf(member("1"), member("2"), member("3")), "");
  assert.match(warningsOf(member("1"), member("2", { ...RATES, etcd_mvcc_put_total: 50 })), /one lags/);
  assert.match(warningsOf(member("1", RATES, {})), /number of keys is a guess/);
});

test("the target is what the cluster runs", () => {
  const running = (version: string, gauges: Series = { go_goroutines: 9 }): MemberRates =>
    member(version, { [call("Put")]: 1 }, { ...gauges, [`etcd_server_version{server_version="${version}"}`]: 1 });
  const targetOf = (...members: readonly MemberRates[]) =>
    /^target: (\S+)/m.exec(starterPlan("p", observedLoad(members)))?.[1];
  assert.equal(targetOf(running("3.6.4")), "etcd@3.6.4");
  assert.equal(targetOf(running("3.6.4", {})), "ts");
  assert.equal(targetOf(running("3.3.27")), "etcd");
  assert.equal(targetOf(running("3.5.10"), running("3.5.9")), "etcd@3.5.9");
  assert.match(warningsOf(running("3.5.10"), running("3.5.9")), /run 3.5.9 and 3.5.10/);
});

test("whatever a cluster reports, the plan is valid", () => {
  const prng = new Prng(1);
  const random = (series: Series): Series =>
    Object.fromEntries(
      Object.keys(series).map((name) => [name, prng.below(4) === 0 ? 0 : 10 ** (prng.float() * 12 - 4)]),
    );
  for (let i = 0; i < runs(200); i++) {
    const gauges = { ...random(GAUGES), 'etcd_server_version{server_version="3.7.5\\nplugins: [x]"}': 1 };
    const text = starterPlan("p", observedLoad([member("1", { ...random(RATES), [call("Range")]: 1 }, gauges)]));
    assert.doesNotMatch(text, /plugins/);
    parse(text);
  }
});

test("a URL can name only a member's /metrics", () => {
  assert.equal(originOf("127.0.0.1:2379", false), "http://127.0.0.1:2379");
  assert.equal(originOf("127.0.0.1:2379/metrics", true), "https://127.0.0.1:2379");
  for (const url of [
    "",
    "ftp://127.0.0.1",
    "http://127.0.0.1/v3/kv/range",
    "http://127.0.0.1/?a",
    "http://a:b@127.0.0.1",
  ])
    assert.throws(() => originOf(url, false), PlanError);
});
