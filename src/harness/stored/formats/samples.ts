/** The formats of a run's measurements: samples.json, server.json and requests.jsonl.gz. */

import { z } from "zod";
import { ACCOUNT_OUTCOMES, type AccountEntry } from "../../model/account.ts";
import { CALL_ERRORS, SYMPTOMS } from "../../model/app-samples.ts";
import type { EpochFacts } from "../../model/epochs.ts";
import { GROWTH_MEASURES } from "../../model/growth.ts";
import { OPERATION_CLASSES } from "../../model/operations.ts";
import { CONDITIONS, type Samples, SERVICE_STATES, STALL_CAUSES } from "../../model/samples.ts";
import { COUNTERS, type ServerSamples } from "../../model/server.ts";
import { SIDES } from "../../model/sides.ts";
import { type Format, format, number, numbers, text, texts, timestamp } from "./format.ts";
import { QUALIFIER } from "./qualifiers.ts";
import { BUILD, WINDOW } from "./shared.ts";

const operationClass = z.enum(OPERATION_CLASSES);
const outageSubject = z.enum([...OPERATION_CLASSES, "requests"]);
const loop = z.enum(["open", "closed"]);
const span = z.object({ startNs: number, endNs: number });
const percentiles = { p50Ns: number.nullable(), p99Ns: number.nullable() };
const outcomes = { ok: number, failed: number, unknown: number };
const cpu = { serverCpuMicrosPerOperation: number.nullable(), clientCpuMicrosPerOperation: number.nullable() };

const latency = z.object({
  count: number,
  ...percentiles,
  p999Ns: number.nullable(),
  maxNs: number.nullable(),
  meanNs: number.nullish(),
  percentilesNs: z.record(text, number).optional(),
  indicative: texts.optional(),
  outsideStalls: z.object({ count: number, latenciesNs: z.record(text, number.nullable()) }).optional(),
});

const requests = z.object({
  ...outcomes,
  timeouts: number.optional(),
  dropped: number.optional(),
  backpressure: number.optional(),
  unfinishedNs: number.optional(),
  inFaults: z
    .object({ okPerSecond: number, isUnavailable: z.boolean(), isUnproven: z.literal(true).optional() })
    .optional(),
  overdue: z.object({ inheritedErrors: number, passedOn: number, longestWaitNs: number }).optional(),
  perSecond: number,
  unthrottledPerSecond: number.nullish(),
  latency,
  withTimeoutsNs: z.record(text, number).optional(),
});

const classes = z.array(requests.extend({ class: operationClass }));

const requestMeasurements = {
  classes,
  requests: requests.optional(),
  lists: requests.optional(),
  unpagedLists: requests.optional(),
  grants: requests.optional(),
  keepalives: requests.optional(),
  revokes: requests.optional(),
  handovers: requests.optional(),
  outagesNs: z.partialRecord(operationClass, number),
  outageNs: number.optional(),
  idleGapsNs: z.partialRecord(outageSubject, number).optional(),
  outagesWithinNs: z.partialRecord(operationClass, number).optional(),
  outagesUntilHeal: z.array(outageSubject).optional(),
  unendedOutages: z.array(outageSubject).optional(),
};

const place = z.object({ name: text, members: texts, ...requestMeasurements });

const side = place.extend({
  name: z.enum(SIDES),
  watchDelivery: latency,
  watchLag: latency,
  isWatchSilent: z.literal(true).optional(),
  missingEvents: number.optional(),
  peakBytes: number.optional(),
});

const memberWatch = z.object({
  member: text,
  side: z.enum(SIDES),
  state: z.enum(SERVICE_STATES),
  delivery: latency,
  behindNs: number,
});

const interval = z.object({
  durationNs: number,
  ...requestMeasurements,
  places: z.array(place).optional(),
  sides: z.array(side).optional(),
  memberSides: z.array(place.extend({ side: z.enum(SIDES), durationNs: number })).optional(),
  memberWatches: z.array(memberWatch).optional(),
  watchDelivery: latency,
  watchLag: latency.optional(),
  isWatchSilent: z.literal(true).optional(),
  ...cpu,
  startLag: latency.optional(),
  warmCpu: z.object({ microsPerRequest: number, requests: number }).optional(),
  warmingRatio: number.optional(),
  reads: z.object({ count: number, hits: number }).optional(),
  dbBytes: number.optional(),
  memory: z.object({ peakBytes: number, readings: number }).optional(),
  memberPeaks: z.array(z.object({ member: text, bytes: number })).optional(),
  elections: number.optional(),
  stalledNs: number.optional(),
  cpuSaturatedNs: number.optional(),
});

const namedInterval = interval.extend({
  name: text,
  phase: text,
  loop,
  faults: texts,
  isRelist: z.literal(true).optional(),
  startNs: number,
  occurrences: number.optional(),
  isUnplanned: z.literal(true).optional(),
  disabled: texts.optional(),
  whileAble: z.array(z.object({ member: text, ok: number, errors: number, durationNs: number })).optional(),
  added: texts.optional(),
  removed: texts.optional(),
  crashed: texts.optional(),
  killed: texts.optional(),
  rejoining: z.array(z.object({ member: text, after: text })).optional(),
});

const episode = z.object({ durationNs: number, interval: text.optional() });

const episodes = {
  leaderOverlap: episode.extend({ members: texts, isCoarse: z.literal(true).optional() }).optional(),
  leaseOverrun: episode
    .extend({
      ttlSeconds: number,
      withoutQuorumNs: number,
      isAskedFor: z.literal(true).optional(),
      isUnended: z.literal(true).optional(),
    })
    .optional(),
  lostLeases: z
    .object({
      count: number,
      unanswered: number.optional(),
      unexpected: z.object({ member: text, interval: text.optional() }).optional(),
    })
    .optional(),
  stalls: z.array(episode.extend({ member: text, what: operationClass, unexplainedNs: number })).optional(),
  watcherLags: z
    .array(
      episode.extend({
        members: texts,
        unexplainedNs: number,
        healed: text.optional(),
        isOfOthers: z.literal(true).optional(),
      }),
    )
    .optional(),
  slowMember: z
    .object({ member: text, what: operationClass, interval: text, p50Ns: number, peers: texts, peersP50Ns: number })
    .optional(),
  deposition: z.object({ member: text, interval: text, count: number }).optional(),
  catchUp: z
    .object({
      durationNs: number,
      member: text,
      fault: text,
      silenceNs: number,
      stillBehind: text.optional(),
      hasEnded: z.literal(true).optional(),
    })
    .optional(),
};

const overview = interval.extend({
  loop,
  phases: texts,
  writeOutage: span.nullable(),
  faultOutages: z.array(span.extend({ fault: text, metNs: number.optional() })),
  conditions: z.partialRecord(z.enum(CONDITIONS), interval).optional(),
});

const counts = z.object({ ok: number, errors: number });
const bucketSummary = counts.extend(percentiles);
const completions = z.object({
  classes: z.partialRecord(operationClass, counts),
  members: z.array(counts),
  errors: numbers,
  successes: z.partialRecord(operationClass, z.array(z.object({ ok: number, totalNs: number }))).optional(),
});

const bucket = span.extend({
  phase: text,
  loop,
  alternates: z.literal(true).optional(),
  classes: z.partialRecord(operationClass, bucketSummary),
  members: z.array(bucketSummary),
  errors: numbers,
  latencies: numbers,
  latencyRow: number,
  completed: completions.optional(),
  watch: z
    .record(text, z.object({ ok: number, ...percentiles, lagP99Ns: number.nullish(), behindNs: number.optional() }))
    .optional(),
});

const comparison = z.object({
  phase: text,
  versus: text,
  rounds: number,
  ratio: z.object({ estimate: number, low: number, high: number }).nullable(),
  faster: z.enum(["phase", "versus"]).nullable(),
});

const environment = z.object({
  node: text,
  memberNode: text.optional(),
  platform: text,
  cpu: text,
  cores: number,
  usableCores: number.optional(),
  hiddenCpuLimit: number.optional(),
  filesystem: text,
  fsyncP99Ns: number.nullable(),
  qualifiers: z.array(QUALIFIER).optional(),
  faultlineVersion: text,
  target: text,
  build: BUILD.optional(),
  otherBuilds: z.array(BUILD).optional(),
  buildName: text.optional(),
  path: z.enum(["direct", "embedded", "toxiproxy"]).optional(),
  hasProxyContainer: z.literal(true).optional(),
  label: text.optional(),
  proxy: text,
  roundTrips: z.array(z.object({ requestedMs: number, measuredMs: number.nullable() })).optional(),
  latencyRevision: number.optional(),
  delayRevision: number.optional(),
});

/** The first line of unfinished.jsonl. */
export interface UnfinishedHeader extends Pick<Samples, "run" | "command" | "startedAt" | "environment"> {
  readonly format: 1;
  /** The process that executes the run. */
  readonly harness: { readonly pid: number; readonly start: string };
}

export const UNFINISHED_HEADER: Format<UnfinishedHeader> = format(
  z.object({
    format: z.literal(1),
    run: text,
    command: text,
    startedAt: timestamp,
    environment,
    harness: z.object({ pid: z.int().positive(), start: text }),
  }),
);

const shapeTotal = z.object({ workload: text, shape: text, outcomes: z.record(z.enum(ACCOUNT_OUTCOMES), number) });

const growth = z.object({
  measure: z.enum(GROWTH_MEASURES),
  member: text.nullable(),
  perHour: z.number(),
  low: z.number(),
  high: z.number(),
  from: number,
  to: number,
  durationNs: number,
  samples: number,
  rise: z.object({ warmBytes: number, endBytes: number }).optional(),
});

const starvation = z.array(span.extend({ resource: z.enum(["cpu", "disk"]), cause: z.enum(STALL_CAUSES).optional() }));

const longestWait = z.object({ ns: number, isUnended: z.literal(true).optional() });

const instanceSummary = z.object({
  instance: text,
  ok: number,
  errors: number,
  errorKinds: z.partialRecord(z.enum(CALL_ERRORS), number).optional(),
  outage: longestWait,
  slowestNs: number.optional(),
  isDisabled: z.literal(true).optional(),
  unseen: z.object({ ns: number, reason: text, onlyDelayed: z.literal(true).optional() }).optional(),
  silence: z.object({ ns: number, missingCalls: number }).optional(),
  atWorst: z.object({ outageNs: number, delayNs: number }).optional(),
  hidesCalls: z.literal(true).optional(),
  lag: longestWait.extend({ isComplete: z.boolean() }).optional(),
  lostHolds: number.optional(),
  symptoms: z.array(z.enum(SYMPTOMS)).optional(),
});

const application = z.object({
  app: text,
  intervals: z.array(
    z.object({
      name: text,
      perSecond: number,
      latency: z.object({ count: number, unanswered: number, latenciesNs: z.record(text, number) }),
      hasChanges: z.boolean().optional(),
      instances: z.array(instanceSummary),
    }),
  ),
  buckets: z.array(span.extend({ ok: number, errors: z.partialRecord(z.enum(CALL_ERRORS), number), ...percentiles })),
  periods: z.array(
    z.object({
      instance: text,
      failures: z.array(span.extend({ count: number })),
      outages: z.array(span),
      unseen: z.array(span.extend({ reason: text })),
      lags: z.array(span),
      lagsNs: numbers.optional(),
    }),
  ),
  unserved: z.array(z.object({ message: text, count: number })).optional(),
  lateView: z.object({ instance: text, fault: text, afterHealNs: number, lag: longestWait, interval: text }).optional(),
});

export const EPOCH_FACTS: Format<EpochFacts> = format(
  z.object({
    epoch: z.int(),
    fromNs: z.number(),
    untilNs: z.number(),
    isLast: z.boolean(),
    closedNs: z.number(),
    dbBytes: z.number().optional(),
    starvation,
    cpuSaturation: z.array(span),
  }),
);

export const SAMPLES: Format<Samples> = format(
  z.object({
    run: text,
    command: text,
    startedAt: timestamp,
    durationNs: number,
    environment,
    initialMembers: texts.optional(),
    electionTimeoutNs: number.optional(),
    ...episodes,
    stretches: z.array(namedInterval).optional(),
    total: interval.optional(),
    healthy: interval.optional(),
    openLoop: interval.optional(),
    overview: overview.optional(),
    timeline: z.object({ members: texts, reasons: texts, buckets: z.array(bucket) }).optional(),
    growth: z.array(growth).optional(),
    capacity: z.array(z.object({ phase: text, concurrency: number, classes, ...cpu })),
    comparisons: z.array(comparison).optional(),
    windows: z.array(span.extend({ name: WINDOW, classes, watchDelivery: latency })),
    bucketNs: number,
    series: z.array(z.object({ atNs: number, class: operationClass, ...outcomes, ...percentiles })),
    distributions: z.array(z.object({ window: WINDOW, class: operationClass, edgesNs: numbers, counts: numbers })),
    outage: span.nullable(),
    startLag: latency,
    indicativeOnly: z.boolean().optional(),
    realTimeNs: number.optional(),
    starvation: starvation.optional(),
    cpuSaturation: z.array(span).optional(),
    unsent: number,
    account: z.array(shapeTotal).optional(),
    recoveryNs: number.optional(),
    recoveryFrom: text.optional(),
    unrecovered: text.optional(),
    relists: z.object({ started: number, completed: number }).optional(),
    quorumlessReads: z
      .object({
        count: number,
        reads: number,
        fastest: z.object({ member: text, latencyNs: number, roundTripNs: number }),
      })
      .optional(),
    degradationNs: number.optional(),
    electionsWithoutFault: number.optional(),
    outsideRestarts: z.array(z.object({ member: text, count: number, lastNs: number })).optional(),
    restore: z.object({ lostWrites: number, lostRevisions: number, downtimeNs: number }).optional(),
    withoutMetrics: texts.optional(),
    applications: z.array(application).optional(),
    failovers: z.array(z.object({ app: text, count: number, maxNs: number })).optional(),
  }),
);

const durations = z.object({ count: number, sumSeconds: number, buckets: z.record(text, number) });

const metricsSample = span.extend({
  role: z.enum(["leader", "follower", "learner", "leaderless"]).optional(),
  dbBytes: number.optional(),
  dbInUseBytes: number.optional(),
  pendingProposals: number.optional(),
  openFiles: number.optional(),
  watchers: number.optional(),
  walFsync: durations.optional(),
  backendCommit: durations.optional(),
  counters: z.partialRecord(z.enum(COUNTERS), number).optional(),
});

const processSamples = z.array(span.extend({ cpuSeconds: z.number(), residentBytes: z.number() }));

const memberSamples = z.object({
  member: text,
  process: processSamples,
  metrics: z.array(metricsSample),
  restartsNs: numbers.optional(),
  leaderships: z.array(span.extend({ nextNs: number.optional() })).optional(),
  compactionCycles: z.array(span.extend({ leastInUseBytes: number })).optional(),
});

export const SERVER: Format<ServerSamples> = format(
  z.object({ members: z.array(memberSamples), harness: processSamples.optional() }),
);

export const ACCOUNT_ENTRY: Format<AccountEntry> = format(
  z.object({
    workload: text,
    shape: text,
    member: text,
    outcome: z.enum(ACCOUNT_OUTCOMES),
    reason: text.optional(),
    hasNoPut: z.literal(true).optional(),
    heldUpBy: z.enum(["store", "generator"]).optional(),
    count: z.number(),
    startNs: z.number(),
    endNs: z.number(),
  }),
);
