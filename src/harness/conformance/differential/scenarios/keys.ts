/** The scenarios for keys, leases and watches: random ones across restarts, large ones, and those of Kubernetes. */
import type { Prng } from "../../../../base/prng.ts";
import type { Input } from "../../../../client/request.ts";
import {
  AlarmAction,
  AlarmType,
  CompareTarget,
  type PutRequest,
  type WatchCreateRequest,
} from "../../../../proto/gen/etcdserverpb.ts";
import { Cluster, KV, Lease, Maintenance, Watch } from "../../../../proto/gen/rpc.ts";
import { type CallStep, call, get, near, type OpenStep, restart, type Step, whileOpen } from "../step.ts";
import { LEASES, RandomRequests } from "./requests.ts";

export const ALL_KEYS: { readonly key: string; readonly rangeEnd: string } = { key: "\0", rangeEnd: "\0" };
const MANY_KEYS = 9000;
const PUTS_PER_TXN = 125;

/** Reads all that a store keeps, apart from its users. */
export const LIST_STATE: readonly CallStep[] = [
  call(KV.Range, ALL_KEYS),
  call(KV.Range, { ...ALL_KEYS, revision: near(-3), limit: 20 }),
  call(Maintenance.HashKV, {}),
  call(Lease.LeaseLeases, {}),
  ...LEASES.map((id) => call(Lease.LeaseTimeToLive, { id, keys: true })),
  call(Maintenance.Alarm, {}),
  call(Maintenance.Status, {}),
  call(Cluster.MemberList, {}),
];

export const DISARM: readonly Step[] = [1n, 77n].flatMap((memberId) =>
  [AlarmType.NOSPACE, AlarmType.CORRUPT].map((alarm) =>
    call(Maintenance.Alarm, { action: AlarmAction.DEACTIVATE, memberId, alarm }),
  ),
);

/** Random requests in batches of 100, after each of which the alarms are lifted so that writes succeed again. */
export function randomSteps(prng: Prng, batches: number): readonly Step[] {
  const requests = new RandomRequests(prng);
  return Array.from({ length: batches }, () => [...requests.sequence(100), ...DISARM]).flat();
}

export function keySteps(prng: Prng): readonly Step[] {
  const empty = [call(KV.DeleteRange, ALL_KEYS), call(KV.Compact, { revision: near(0), physical: true })];
  return [
    [LIST_STATE, randomSteps(prng, 6), get("/metrics"), restart("SIGKILL")],
    [LIST_STATE, randomSteps(prng, 5), call(Maintenance.Defragment, {}), randomSteps(prng, 1), restart("SIGTERM")],
    [LIST_STATE, randomSteps(prng, 4), empty, restart(prng.pick(["SIGKILL", "SIGTERM"]))],
    [LIST_STATE, randomSteps(prng, 2)],
  ].flat(2);
}

export function watching(
  creates: readonly Input<WatchCreateRequest>[],
  during: readonly Step[],
  options: Pick<OpenStep, "isPaused"> = {},
): readonly Step[] {
  const requests = creates.map((value) => ({ requestUnion: { kind: "createRequest", value } as const }));
  return whileOpen(Watch.Watch, requests, during, options);
}

export function putAll(puts: readonly Input<PutRequest>[]): CallStep {
  return call(KV.Txn, { success: puts.map((value) => ({ request: { kind: "requestPut", value } })) });
}

/** Thousands of keys in one response or revision, which servers process in batches. */
export function manyKeySteps(prng: Prng): readonly Step[] {
  const keyAt = (index: number): string => `/many/${String(index).padStart(4, "0")}`;
  const fill = (txns: number): readonly Step[] =>
    Array.from({ length: txns }, (_, txn) => {
      // A prime stride visits every key once, out of order.
      const indexes = Array.from({ length: PUTS_PER_TXN }, (_, i) => ((txn * PUTS_PER_TXN + i) * 7919) % MANY_KEYS);
      return putAll(
        indexes.map((i) => ({
          key: keyAt(i),
          value: `${prng.uint32()} `.repeat(1 + prng.below(30)),
          lease: i % 3 ? 0n : 7n,
        })),
      );
    });
  const read = (): CallStep => {
    const range = {
      key: keyAt(prng.below(4000)),
      rangeEnd: keyAt(5000 + prng.below(4500)),
      revision: prng.pick([0, near(-1), near(-8)]),
    };
    const plain = {
      ...range,
      limit: prng.pick([0, 1, 10, 500, 1500]),
      keysOnly: prng.below(4) === 0,
      countOnly: prng.below(8) === 0,
    };
    const ordered = { ...plain, sortOrder: prng.pick([1, 2] as const), sortTarget: prng.pick([0, 4] as const) };
    const filtered = { ...plain, [prng.pick(["minModRevision", "maxModRevision", "minCreateRevision"])]: near(-30) };
    const value = prng.pick([plain, ordered, filtered]);
    const operations = [{ request: { kind: "requestRange", value } } as const];
    const compare = [
      {
        key: range.key,
        rangeEnd: range.rangeEnd,
        result: prng.pick([1, 2] as const),
        targetUnion: { kind: "version", value: prng.below(4) },
      } as const,
    ];
    const write = prng.pick([
      [],
      [{ request: { kind: "requestPut", value: { key: range.key, value: range.key } } } as const],
    ]);
    return prng.pick([
      call(KV.Range, value),
      call(KV.Range, value, { isGateway: true }),
      call(KV.RangeStream, plain),
      call(KV.Txn, { compare, success: [...write, ...operations], failure: operations }),
    ]);
  };
  const reads = (count: number): readonly Step[] => Array.from({ length: count }, read);
  const deletions = [
    call(KV.DeleteRange, { key: keyAt(2000), rangeEnd: keyAt(6000), prevKv: true }),
    call(Lease.LeaseRevoke, { id: 7n }),
  ];
  return [
    [call(Lease.LeaseGrant, { id: 7n, ttl: 600 }), fill(MANY_KEYS / PUTS_PER_TXN), fill(10), reads(24)],
    [call(Maintenance.Snapshot, {}), restart("SIGTERM"), LIST_STATE],
    [
      watching(
        [{ ...ALL_KEYS, prevKv: true }, { key: keyAt(3000) }, { key: keyAt(5000), rangeEnd: keyAt(7000) }],
        deletions,
      ),
    ],
    [watching([{ ...ALL_KEYS, startRevision: near(-30) }], []), reads(8)],
    [call(KV.Compact, { revision: near(0) }), restart("SIGKILL"), call(Maintenance.Defragment, {}), LIST_STATE],
  ].flat(2);
}

/** Values up to the default size limit, and responses that exceed it. */
export function largeValueSteps(prng: Prng): readonly Step[] {
  const sizes = [127, 128, 2000, 4096, 16_384, 65_536, 300_000, 1_000_000, 1_572_700, 1_572_900];
  const puts = (): readonly Step[] =>
    sizes.map((size, i) =>
      call(KV.Put, { key: `large${i}`, value: Buffer.alloc(size, `${prng.uint32()} `), prevKv: true }),
    );
  const longKeys = [255, 256, 512, 2000, 70_000].map((size) => call(KV.Put, { key: "k".repeat(size), value: "v" }));
  const watches = [true, false].map((fragment) => ({ ...ALL_KEYS, prevKv: true, fragment }));
  return [
    [puts(), longKeys, puts(), call(KV.RangeStream, ALL_KEYS), call(KV.Range, ALL_KEYS, { isGateway: true })],
    [restart("SIGKILL"), LIST_STATE, call(Maintenance.Snapshot, {}), call(Maintenance.Defragment, {})],
    [watching(watches, [call(KV.DeleteRange, { ...ALL_KEYS, prevKv: true })]), restart("SIGTERM"), LIST_STATE],
  ].flat(2);
}

/** Only what kube-apiserver sends: conditional writes, gets, lists and watches. */
export function kubernetesSteps(prng: Prng): readonly Step[] {
  const pods = { key: "/registry/pods/", rangeEnd: "/registry/pods0" };
  const request = (): Step => {
    const key = `${pods.key}${prng.below(6)}`;
    const revision = near(-prng.below(4));
    const isAt = (value: number) => [
      { key, target: CompareTarget.MOD, targetUnion: { kind: "modRevision", value } } as const,
    ];
    const put = [{ request: { kind: "requestPut", value: { key, value: `${prng.uint32()}` } } } as const];
    const remove = [{ request: { kind: "requestDeleteRange", value: { key } } } as const];
    const failure = [{ request: { kind: "requestRange", value: { key } } } as const];
    return prng.pick([
      call(KV.Txn, { compare: isAt(0), success: put }),
      call(KV.Txn, { compare: isAt(revision), success: put, failure }),
      call(KV.Txn, { compare: isAt(revision), success: remove, failure }),
      call(KV.Range, { key }),
      call(KV.Range, { ...pods, limit: prng.below(4), revision: prng.pick([0, revision]) }),
      call(KV.Range, { ...pods, countOnly: true }),
    ]);
  };
  const some = (): readonly Step[] => Array.from({ length: 100 }, request);
  const watched = (): readonly Step[] => watching([{ ...pods, prevKv: true, startRevision: near(-2) }], some());
  return [some(), watched(), restart("SIGKILL"), watched(), some()].flat();
}
