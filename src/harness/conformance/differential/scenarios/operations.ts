/** The scenarios for what operators do and set: members, alarms, limits, and timers that must survive a restart. */
import type { Prng } from "../../../../base/prng.ts";
import { AlarmAction, AlarmType, DowngradeAction } from "../../../../proto/gen/etcdserverpb.ts";
import { Cluster, KV, Lease, Maintenance } from "../../../../proto/gen/rpc.ts";
import { ADDED_MEMBER, call, EARLIER_VERSION, get, near, requestsTo, restart, SPARE_URLS, type Step } from "../step.ts";
import { ENABLE_AUTH, userCalls } from "./auth.ts";
import { PROBES } from "./http.ts";
import { DISARM, LIST_STATE, putAll, randomSteps, watching } from "./keys.ts";
import { RandomRequests } from "./requests.ts";

export const REQUEST_MAX_BYTES = 20_000;
export const TXN_MAX_OPERATIONS = 6;
export const QUOTA_BYTES = 4_000_000;

const [FIRST_URL, SECOND_URL, THIRD_URL] = SPARE_URLS;
const LIST_MEMBERS = call(Cluster.MemberList, { linearizable: true });

/** Requests to all three members, of which one falls behind and catches up, with a snapshot if the build allows. */
export function clusterSteps(prng: Prng): readonly Step[] {
  const spread = (steps: readonly Step[]): readonly Step[] => steps.map((step) => ({ ...step, via: prng.below(3) }));
  const onEach = (steps: readonly Step[]): readonly Step[] =>
    [0, 1, 2].flatMap((via) => steps.map((step) => ({ ...step, via })));
  const stopLast: Step = { kind: "stop", signal: "SIGKILL", member: 2 };
  const start: Step = { kind: "start" };
  const writes = new RandomRequests(prng, ["put", "deleteRange", "leaseGrant", "leaseRevoke", "compact"]);
  const addVoter = call(Cluster.MemberAdd, { peerUrls: [FIRST_URL] }, { via: 1 });
  return [
    [spread(randomSteps(prng, 2)), onEach([get("/health"), get("/metrics")])],
    [stopLast, writes.sequence(150), start, onEach(LIST_STATE), spread(randomSteps(prng, 1))],
    [addVoter, onEach([LIST_MEMBERS]), call(Cluster.MemberRemove, { id: ADDED_MEMBER }, { via: 2 })],
    [onEach([get("/metrics")]), restart("SIGKILL"), onEach(LIST_STATE), ENABLE_AUTH, spread(userCalls(prng, 100))],
  ].flat(2);
}

/** A learner that never starts. Refused updates come after the last restart, at which Go etcd would apply them. */
export function memberSteps(prng: Prng): readonly Step[] {
  const add = (...peerUrls: readonly string[]): Step => call(Cluster.MemberAdd, { peerUrls, isLearner: true });
  const kept = (): readonly Step[] => [LIST_MEMBERS, ...restart(prng.pick(["SIGTERM", "SIGKILL"])), LIST_MEMBERS];
  const remove = call(Cluster.MemberRemove, { id: ADDED_MEMBER });
  const update = call(Cluster.MemberUpdate, { id: ADDED_MEMBER, peerUrls: [SECOND_URL] });
  const promotions = [1n, 7n, ADDED_MEMBER].map((id) => call(Cluster.MemberPromote, { id }));
  const validations = ["", "x", "3", "2.0", "9.9.9", EARLIER_VERSION].map((version) =>
    call(Maintenance.Downgrade, { version }),
  );
  return [
    [add(), add(""), add("no URL"), add(FIRST_URL), kept(), update, kept(), remove, kept()],
    // A new member's ID is a hash of its URLs and the current second, so no list of URLs is added twice.
    [remove, update, promotions, add(SECOND_URL), add(FIRST_URL, SECOND_URL), add(THIRD_URL), promotions],
    [call(Maintenance.MoveLeader, { targetId: ADDED_MEMBER }), LIST_MEMBERS, remove],
    [validations, call(Maintenance.Downgrade, { action: DowngradeAction.CANCEL })],
    [
      call(Maintenance.Downgrade, { action: DowngradeAction.ENABLE, version: EARLIER_VERSION }),
      call(Maintenance.Status, {}),
    ],
  ].flat(2);
}

/** A put that exceeds the quota raises one alarm, and a request the other. */
export function alarmSteps(prng: Prng): readonly Step[] {
  const requests = new RandomRequests(prng, [
    "put",
    "range",
    "txn",
    "deleteRange",
    "leaseGrant",
    "leaseRevoke",
    "keepAlive",
    "compact",
  ]);
  // This scenario's request limit admits oversized puts. Whether one fills the quota depends on the database's layout.
  const isSmall = (step: Step): boolean =>
    requestsTo(KV.Put, step).every(({ value }) => value.length < QUOTA_BYTES / 100);
  const observe = (): readonly Step[] => [...LIST_STATE, ...PROBES, ...requests.sequence(70).filter(isSmall)];
  const corrupt = call(Maintenance.Alarm, { action: AlarmAction.ACTIVATE, memberId: 1n, alarm: AlarmType.CORRUPT });
  return [
    [observe(), call(KV.Put, { key: "a", value: new Uint8Array(QUOTA_BYTES) }), observe(), get("/metrics")],
    [restart("SIGTERM"), observe(), DISARM, corrupt, observe(), DISARM, restart("SIGTERM"), observe()],
  ].flat(2);
}

/** Requests on both sides of the configured limits. The exact size limit depends on a request's random ID. */
export function limitSteps(prng: Prng): readonly Step[] {
  const sized = [-100, 1, 500_000, 600_000].flatMap((excess) => {
    const bytes = Buffer.alloc(REQUEST_MAX_BYTES + excess, "x");
    return [
      call(KV.Put, { key: "a", value: bytes }),
      call(KV.Range, { key: bytes }),
      call(KV.DeleteRange, { key: bytes }),
    ];
  });
  const counted = [TXN_MAX_OPERATIONS, TXN_MAX_OPERATIONS + 1].flatMap((length) => {
    const keys = Array.from({ length }, (_, i) => ({ key: `k${i}` }));
    const failure = keys.map((value) => ({ request: { kind: "requestRange", value } as const }));
    return [putAll(keys), call(KV.Txn, { compare: keys }), call(KV.Txn, { failure })];
  });
  return [
    ...sized,
    ...counted,
    call(KV.DeleteRange, { key: "k", rangeEnd: "l" }),
    ...new RandomRequests(prng, ["txn"]).sequence(200),
  ];
}

/** Watchers with and without periodic progress notifications wait for a lease to expire. */
export function notificationSteps(): readonly Step[] {
  return watching(
    [
      { key: "idle", progressNotify: true },
      { key: "idle" },
      { key: "idle", progressNotify: true, startRevision: 99 },
      { key: "short", prevKv: true },
    ],
    [
      call(Lease.LeaseGrant, { id: 8n, ttl: 2 }),
      call(KV.Put, { key: "short", lease: 8n }),
      call(KV.Range, { key: "short" }, { untilGone: true }),
    ],
  );
}

/** After a restart, a short lease expires, a long one does not, and the history is compacted automatically. */
export function timerSteps(): readonly Step[] {
  return [
    call(Lease.LeaseGrant, { id: 7n, ttl: 600 }),
    call(KV.Put, { key: "long", lease: 7n }),
    call(Lease.LeaseGrant, { id: 8n, ttl: 2 }),
    call(KV.Put, { key: "short", lease: 8n }),
    ...restart("SIGTERM"),
    call(KV.Range, { key: "short" }, { untilGone: true }),
    call(KV.Range, { key: "long", revision: near(-2) }, { untilGone: true }),
    call(KV.Put, { key: "short", lease: 8n }),
    call(Lease.LeaseKeepAlive, { id: 8n }),
    call(Lease.LeaseLeases, {}),
    call(KV.Range, { key: "long" }),
    { kind: "idle" },
  ];
}
