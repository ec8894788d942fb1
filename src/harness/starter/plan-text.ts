/** Writes the commented plan of `faultline init`: an example, or the load that was observed on a cluster. */

import { formatBytes, formatCount, formatRate, plural } from "../model/format.ts";
import { NEWEST_ETCD } from "../model/newest-etcd.ts";
import { DEFAULT_KEYS, MEMBERS_MAX, RATE_MAX } from "../model/plan.ts";
import { PlanError } from "../plan/error.ts";
import { PRELOADED_KEYS_MAX } from "../plan/preload.ts";
import { VALUE_MAX_BYTES, VALUE_MIN_BYTES } from "../plan/schema.ts";
import type { ObservedLoad } from "./observed-load.ts";

/** A quarter of etcd's default quota, which leaves room for the database's overhead and the load's writes. */
const PRELOADED_BYTES_MAX = 512 * 1024 * 1024;
const WATCHERS_MAX = 100;
/** These keep a run of a minute within the limits of the workload `leases`. */
const LEASES = { countMax: 10_000, keepalivesMax: 5000, grantsMax: 1000, ttlSeconds: 10 } as const;
/** A read that returns this many times a key and its value, or more, is taken for a list. */
const LIST_FACTOR = 3;
const RESPONSE_OVERHEAD_BYTES = 100;
/** faultline builds Go etcd from 3.4 on. */
const BUILDABLE_RELEASE = /^3\.([4-9]|\d\d+)\./;

const EXAMPLE = `keys: { count: 1000, preload: true, valueBytes: 256, distribution: uniform } # or zipfian, hot, sequential
clients: { connectionsPerMember: 1, watchersPerMember: 1, deadline: 2s }
# leases: { count: 100, ttl: 10s, keepAliveEvery: 3s }

phases:
${phases(500, "get-linearizable: 7, get-serializable: 1, put: 2")}`;

/** The plan's text. Throws `PlanError` if the observed cluster had no key-value requests. */
export function starterPlan(name: string, load: ObservedLoad | null): string {
  const rttMs = Number((load?.peerRttMs ?? 0).toFixed(1));
  const measured =
    rttMs > 0 ? ` The members' probes of each other took ${rttMs} ms, which includes their own delays.` : "";
  return `${["# Run this plan with `faultline run FILE`. `faultline validate FILE` lists its metrics.", ...(load ? sourceLines(load) : [])].join("\n")}
name: ${name}
target: ${targetText(load)}
members: ${clamp(load?.members ?? 3, 1, MEMBERS_MAX)}
# flags: { heartbeat-interval: 100, election-timeout: 1000 }

# To spread the members over sites:${measured}
# topology: { sites: [a, b, c], rtt: ${Math.min(rttMs > 2 ? rttMs : 40, 10_000)}ms }

${load === null ? EXAMPLE : loadText(load)}

# \`faultline kinds\` lists the faults.
# faults:
#   - { kill: { member: leader }, phase: steady, at: 20s, duration: 10s }

# Consistency and liveness are always checked. A missed threshold fails the run too.
thresholds:
  - cluster.run.elections-without-fault < 1
#  - request.steady.p99 < 100ms
`;
}

function targetText(load: ObservedLoad | null): string {
  if (!load?.isGo) return `ts # or etcd from the PATH, or a release such as etcd@${NEWEST_ETCD}`;
  if (load.version !== null && BUILDABLE_RELEASE.test(load.version))
    return `etcd@${load.version} # the cluster's release, which is built or downloaded on first use; or etcd from the PATH, or ts`;
  return `etcd # from the PATH. The cluster runs ${load.version ?? "an unknown release"} of Go etcd.`;
}

function sourceLines({ members, scraped, restarts, seconds, warnings }: ObservedLoad): readonly string[] {
  return [
    `# Derived from ${Math.round(seconds)} s of the metrics of ${scraped} of ${plural(members, "member")}: an average, without bursts.`,
    '# "Unknown" marks what metrics cannot show. The members\' flags are unknown too.',
    ...(scraped < members
      ? ["# Unknown: the other members' clients. They are assumed to send as much; name every member to be sure."]
      : []),
    ...(restarts > 0
      ? [
          `# ${plural(restarts, "member")} restarted between the scrapes, so the rates are rough. Measure again if you can.`,
        ]
      : []),
    ...warnings.map((warning) => `# Warning: ${warning}.`),
  ];
}

function loadText(load: ObservedLoad): string {
  const weights = Object.entries(load.mix).filter(([, rate]) => rounded(rate) > 0);
  const rate = weights.reduce((sum, [, one]) => sum + one, 0);
  if (weights.length === 0)
    throw new PlanError("the cluster served no key-value request between the scrapes; measure for longer");
  const fitting = PRELOADED_BYTES_MAX / (load.putBytes ?? 1);
  const keys = clamp(Math.min(load.keys, fitting), DEFAULT_KEYS.count, PRELOADED_KEYS_MAX);
  const keyBytes = DEFAULT_KEYS.prefix.length + String(keys - 1).length;
  const valueBytes = clamp((load.putBytes ?? 256 + keyBytes) - keyBytes, VALUE_MIN_BYTES, VALUE_MAX_BYTES);
  const { bytesPerRead, mix, compactions } = load;
  const sizeSource = load.countsPutBytes ? "the mean" : "estimated from all requests, so too high if keys are long";
  const hasLists = (bytesPerRead ?? 0) > LIST_FACTOR * (keyBytes + valueBytes + RESPONSE_OVERHEAD_BYTES);
  return [
    "keys:",
    `  count: ${keys} # the metrics show ${formatCount(load.keys)}`,
    "  preload: true # every key is created before the first phase",
    `  valueBytes: ${valueBytes} # ${load.putBytes === null ? "Unknown: no written bytes were counted." : `${sizeSource}. Unknown: how the sizes vary.`}`,
    "  distribution: uniform # Unknown: which keys are hot.",
    ...clientLines(load, keys),
    ...leaseLines(load.leases),
    ...(compactions > 0 ? [`compactions: { every: ${clamp(1000 / compactions, 10, 3_600_000)}ms }`] : []),
    "",
    "# The weights of the mix are requests per second.",
    ...(mix["get-linearizable"] > 0
      ? ["# Unknown: which reads are serializable, and which are ranges. All are linearizable reads of one key here."]
      : []),
    ...(hasLists
      ? [
          `# A read returned ${formatBytes(Math.round(bytesPerRead ?? 0))} on average, so some are lists: move those to \`range\` or \`range-serializable\`, and set keys.perRange.`,
        ]
      : []),
    ...(mix.update + mix.remove > 0
      ? ["# Unknown: what transactions contain. Each is a compare-and-swap of one key here."]
      : []),
    ...(rate > RATE_MAX ? [`# The cluster served ${formatRate(rate)}, more than a plan can send.`] : []),
    "phases:",
    phases(Math.min(RATE_MAX, rounded(rate)), weights.map(([name, one]) => `${name}: ${rounded(one)}`).join(", ")),
  ].join("\n");
}

function clientLines({ watchers, members, fanOut }: ObservedLoad, keys: number): readonly string[] {
  const perMember = watchers === 0 ? 0 : clamp(watchers / members, 1, WATCHERS_MAX);
  const planned = perMember * Math.min(members, MEMBERS_MAX);
  return [
    "clients:",
    "  connectionsPerMember: 1 # Unknown: the clients' connections and timeouts.",
    `  watchersPerMember: ${perMember} # the cluster has ${plural(Math.round(watchers), "watcher")}`,
    ...(perMember === 0 || fanOut === null
      ? []
      : [
          `  watchedKeys: ${clamp((keys * fanOut) / planned, 1, keys)} # a change reached ${rounded(fanOut)} watchers on average`,
        ]),
  ];
}

function leaseLines({ keepalives, grants, live, ttlSeconds }: ObservedLoad["leases"]): readonly string[] {
  if (keepalives === 0)
    return grants === 0 ? [] : [`# Left out: ${formatRate(grants)} grants of leases that get no keepalives.`];
  const rate = Math.min(keepalives, LEASES.keepalivesMax);
  // Clients commonly renew a lease three times per TTL.
  const count = clamp(live > 0 ? live : (rate * (ttlSeconds ?? LEASES.ttlSeconds)) / 3, 1, LEASES.countMax);
  const everyMs = clamp((1000 * count) / rate, 10, 3_600_000);
  const ttl = clamp(Math.max(ttlSeconds ?? LEASES.ttlSeconds, (2 * everyMs) / 1000), 2, 86_400);
  const replaceMs = clamp((1000 * count) / Math.min(grants, LEASES.grantsMax), 10, 86_400_000);
  return [
    `leases: # ${formatRate(keepalives)} keepalives. Unknown: the keys on leases.`,
    `  count: ${count} # ${live > 0 ? "grants less revocations, since a member started" : "Unknown: a guess from the keepalives."}`,
    `  ttl: ${ttl}s # ${ttlSeconds === null ? "Unknown: a guess." : `the mean TTL that was granted is ${rounded(ttlSeconds)} s`}`,
    `  keepAliveEvery: ${everyMs}ms`,
    ...(grants > 0 ? [`  replaceEvery: ${replaceMs}ms # ${formatRate(grants)} grants`] : []),
    "  abandon: false",
  ];
}

function phases(rate: number, mix: string): string {
  return `  # The warm-up is not measured.
  - { name: warm-up, closed: { concurrency: 16 }, duration: 3s, mix: { get-linearizable: 1, update: 1 }, measured: false }
  - name: steady
    open: { ratePerSecond: ${rate} } # requests start on schedule, however long earlier ones take
    duration: 1m
    mix: { ${mix} }`;
}

/** Three significant digits, and no more than two decimals. */
function rounded(value: number): number {
  return Number(Number(value.toPrecision(3)).toFixed(2));
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(max, Math.max(min, Math.round(value)));
}
