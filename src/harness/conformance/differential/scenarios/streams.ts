/** The scenario for streams whose clients fall behind, use the gateway, or go away. */
import type { Prng } from "../../../../base/prng.ts";
import { Election, KV, Lease, Watch } from "../../../../proto/gen/rpc.ts";
import { RESOURCE_GROWTH_MAX } from "../metrics.ts";
import { call, get, near, post, type Step } from "../step.ts";
import { ALL_KEYS, watching } from "./keys.ts";

/** In one pass, etcd serves at most 512 watchers that are behind, and sends each at most 1,000 revisions. */
const MANY_WATCHERS = 600;
const MANY_REVISIONS = 1050;
/** The events then fill the stream's flow-control window, and the server's queue behind it. */
const VALUE_BYTES = 2000;
const KEYS = 20;
const LEASE = 7n;

export function streamSteps(prng: Prng): readonly Step[] {
  return [
    get("/metrics"),
    ...gatewayStreams(),
    ...abandonedStreams(),
    get("/metrics"),
    ...slowWatchers(prng),
    { kind: "idle" },
  ];
}

function gatewayStream(path: string, requests: readonly object[], lines: number): Step {
  return { ...post(`/v3/${path}`, requests.map((request) => JSON.stringify(request)).join("\n")), lines };
}

function gatewayWatch(options: object, lines: number): Step {
  return gatewayStream("watch", [{ create_request: { key: btoa("a"), ...options } }], lines);
}

function gatewayStreams(): readonly Step[] {
  return [
    call(Lease.LeaseGrant, { id: LEASE, ttl: 600 }),
    call(KV.Put, { key: "a", value: "x", lease: LEASE }),
    call(KV.DeleteRange, { key: "a" }),
    call(Election.Campaign, { name: "election", lease: LEASE, value: "x" }),
    gatewayStream("election/observe", [{ name: btoa("election") }], 1),
    gatewayStream("lease/keepalive", [{ ID: `${LEASE}` }, { ID: "404" }], 2),
    // Each watcher gets one event, because servers are free to batch several.
    gatewayWatch({ start_revision: 1, filters: ["NODELETE"] }, 2),
    gatewayWatch({ start_revision: 1, filters: ["NOPUT"], prev_kv: true, watch_id: 5 }, 2),
    gatewayWatch({ range_end: btoa("a") }, 1),
    call(KV.Compact, { revision: near(0), physical: true }),
    gatewayWatch({ start_revision: 1 }, 2),
  ];
}

/** So many of each kind that a leak of one goroutine or file per stream shows in the metrics. */
function abandonedStreams(): readonly Step[] {
  const watch = (startRevision: number): Step =>
    call(Watch.Watch, { requestUnion: { kind: "createRequest", value: { key: "a", startRevision } } });
  const kinds = [
    watch(0),
    watch(near(0)),
    call(Lease.LeaseKeepAlive, { id: LEASE }),
    call(Election.Observe, { name: "election" }),
    gatewayWatch({}, 1),
  ];
  return kinds.flatMap((step) => new Array<Step>(RESOURCE_GROWTH_MAX + 20).fill(step));
}

function slowWatchers(prng: Prng): readonly Step[] {
  const key = (): string => `k${prng.below(KEYS)}`;
  const puts = (length: number, bytes: number): readonly Step[] =>
    Array.from({ length }, () => call(KV.Put, { key: key(), value: Buffer.alloc(bytes, `${prng.uint32()} `) }));
  const behind = Array.from({ length: MANY_WATCHERS }, () => ({ key: key(), startRevision: near(-prng.below(KEYS)) }));
  const unread = [...puts(MANY_REVISIONS, VALUE_BYTES), call(KV.DeleteRange, ALL_KEYS)];
  return [
    ...watching([ALL_KEYS, { ...ALL_KEYS, prevKv: true }, { key: key() }], unread, { isPaused: true }),
    ...watching([{ ...ALL_KEYS, startRevision: near(-MANY_REVISIONS) }], puts(KEYS, 10)),
    ...watching(behind, puts(KEYS, 10)),
  ];
}
