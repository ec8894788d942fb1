/** The workload `kubernetes`: settings, validation and setup of the simulated API servers. */
import { z } from "zod";
import { MESSAGE_MAX_BYTES } from "../../../../grpc/messages.ts";
import type { Amounts } from "../../../history/limits.ts";
import { LISTED_KEY_BYTES, SHARED_KEY_BYTES } from "../../../history/record-lists.ts";
import { meanValueBytes } from "../../../model/data-set.ts";
import { RELIST } from "../../../model/metric.ts";
import {
  FULL_LIST_KEYS_MAX,
  LIST_DEADLINE_MAX_MS,
  loadDurationMs,
  MEMBERS_MAX,
  type Plan,
} from "../../../model/plan.ts";
import { hasOperation } from "../../../plan/checks.ts";
import { duration, durationOrZero } from "../../../plan/duration.ts";
import type { ValidationError } from "../../../plan/text.ts";
import type { LoadMember, WorkloadKind } from "../../kind.ts";
import type { Watcher } from "../../watch.ts";
import { ApiServer, type KubernetesPlan, LEASE_CHECK_EVERY_MS, outlastsPhases } from "./api-server.ts";
import { BACKOFF_NAMES, newBackoff } from "./backoff.ts";
import { DecodingTurns } from "./list-decoder.ts";
import { ListedKeys } from "./listed-keys.ts";
import { Relists } from "./relists.ts";

/** Each epoch's file has every key once, and its check compares every key of every list. */
const LISTED_KEYS_MAX = 500_000;
export const LIST_MIN_MS = 50;
/** The most that a key takes in a response besides its prefix and its value: its digits, revisions, lease and tags. */
const KEY_OVERHEAD_BYTES = 50;
/** What recording and checking a listed key takes besides its value, as measured with 150,000 keys. */
const LISTED_KEY_MEMORY_BYTES = 1600;

const settings: z.ZodType<KubernetesPlan> = z
  .strictObject({
    apiServers: z.int().min(1).max(MEMBERS_MAX).describe("Number of API servers, assigned to the members round-robin."),
    pageKeys: z.int().min(1).max(LISTED_KEYS_MAX).describe("Keys per page of a paginated list."),
    listEvery: duration
      .describe("Pause between an API server's periodic lists. Required without `relistAfter`.")
      .optional(),
    paceLists: z
      .boolean()
      .describe(
        "`listEvery` counts from start to start, and late lists catch up within their phase, so a slower store gets as many. The API servers take turns. Default: false.",
      )
      .optional(),
    relistAfter: durationOrZero
      .describe(
        "An API server lists all keys again if its watch was cancelled for lack of a leader for this long, or for a compacted revision. Default: never.",
      )
      .optional(),
    listDeadline: duration
      .refine((ms) => ms <= LIST_DEADLINE_MAX_MS, { message: `must be at most ${LIST_DEADLINE_MAX_MS / 60_000}m` })
      .describe(
        "Timeout of each page, stream or unpaginated list, up to 5m. With it, lists and the pause between compactions continue across phases. Default: `clients.deadline`.",
      )
      .optional(),
    relistBackoff: z
      .enum(BACKOFF_NAMES)
      .describe(
        "Each API server repeats a failed relist on its own: after 1 s, as the watch cache of `kube-apiserver` does, or like a reflector of `client-go`, after a pause that doubles from 0.8 to 30 s, plus up to 100 % of jitter. Without it, they wait for each other and for 2 s.",
      )
      .optional(),
    streamRelists: z
      .boolean()
      .describe(
        "A relist is one RangeStream if the store has that, as in Kubernetes 1.37, and otherwise has pages. Default: false.",
      )
      .optional(),
    compactEvery: duration.describe("Pause between an API server's compaction rounds."),
    keysPerLease: z.int().min(1).max(100_000).describe("Number of `update` operations that share one lease."),
  })
  .transform(({ listEvery, relistAfter, listDeadline, compactEvery, ...rest }, context): KubernetesPlan => {
    for (const [name, ms] of Object.entries({ listEvery, compactEvery }))
      if (ms !== undefined && ms < LIST_MIN_MS)
        context.addIssue({ code: "custom", path: [name], message: `must be at least ${LIST_MIN_MS}ms` });
    if (listEvery === undefined && relistAfter === undefined)
      context.addIssue({ code: "custom", path: ["listEvery"], message: "required without `relistAfter` (a duration)" });
    if (rest.paceLists && listEvery === undefined)
      context.addIssue({ code: "custom", path: ["paceLists"], message: "has no effect without `listEvery`" });
    for (const name of ["relistBackoff", "streamRelists"] as const)
      if (rest[name] && relistAfter === undefined)
        context.addIssue({ code: "custom", path: [name], message: "has no effect without `relistAfter`" });
    return {
      ...rest,
      ...(listDeadline !== undefined && { listDeadlineMs: listDeadline }),
      ...(listEvery !== undefined && { listEveryMs: listEvery }),
      ...(relistAfter !== undefined && { relistAfterMs: relistAfter }),
      compactEveryMs: compactEvery,
    };
  });

export const KUBERNETES: WorkloadKind<KubernetesPlan> = {
  name: "kubernetes",
  description:
    "Simulated Kubernetes API servers, which list, count, request watch progress and compact during the phases. " +
    "They list all keys, so `keys.count` can be at most 500,000.",
  settings,
  recordsPerSecond,
  bytesPerKey,
  // The first API server may replace its lease in every round, and no lease ends during the run.
  mostLeases: ({ listEveryMs = LEASE_CHECK_EVERY_MS }, plan) =>
    hasOperation(plan, "update") ? loadDurationMs(plan) / listEveryMs : 1,
  // The operation mix writes the objects. An API server adds only a few keys of its own in each round.
  mostWrites: ({ apiServers, listEveryMs = LEASE_CHECK_EVERY_MS }, seconds) =>
    (4 * apiServers * seconds * 1000) / listEveryMs,
  readDeadlineMs: ({ listDeadlineMs }) => listDeadlineMs,
  needsCompactRecords: ({ keys }) => keys.count > FULL_LIST_KEYS_MAX,
  ranges: {
    settings: (draw) => ({
      apiServers: draw.count(1, 3, MEMBERS_MAX),
      pageKeys: draw.integer(1, 500),
      listEvery: draw.duration(LIST_MIN_MS, 1000),
      compactEvery: draw.duration(LIST_MIN_MS, 2000),
      keysPerLease: draw.integer(1, 100),
    }),
  },
  // The workload compacts, which affects all keys in the store, not only the run's.
  requires: [
    "own-cluster",
    "range.limit",
    "range.pages",
    "range.count-only",
    "lease.grant",
    "lease.attach",
    "watch.progress-request",
    "compact.keeps",
  ],
  recordsAllWrites: true,
  compacts: true,
  /** The last key serves as Kubernetes' `compact_rev_key`. */
  reservedKeys: 1,
  validate({ relistAfterMs, listEveryMs }, plan) {
    const { count } = plan.keys;
    const message = `must be 2 to ${LISTED_KEYS_MAX} with \`kubernetes\`, which lists all keys and reserves the last one`;
    // The API servers begin operations of their own, and choose the lease that the mix's updates attach.
    const alone = "must be 1 with `kubernetes`, whose API servers write together with the operation mix";
    const tooLarge = `is too large for ${count} keys with \`kubernetes\`, whose list of all keys must fit a gRPC message of 2 GiB`;
    const listsAtStart =
      "must be false without `kubernetes.listEvery`, because an API server lists all keys in the first phase";
    return [
      ...((plan.clients.workers ?? 1) > 1 ? [{ path: ["clients", "workers"], message: alone }] : []),
      ...(count < 2 || count > LISTED_KEYS_MAX ? [{ path: ["keys", "count"], message }] : []),
      ...(count > FULL_LIST_KEYS_MAX && count <= LISTED_KEYS_MAX && wholeListBytes(plan) > MESSAGE_MAX_BYTES
        ? [{ path: ["keys", "valueBytes"], message: tooLarge }]
        : []),
      ...(relistAfterMs === undefined ? [] : relistErrors(plan)),
      ...(listEveryMs === undefined && plan.phases[0]?.measured === true
        ? [{ path: ["phases", 0, "measured"], message: listsAtStart }]
        : []),
      ...(hasOperation(plan, "rewrite")
        ? [
            {
              path: ["kubernetes"],
              message: "cannot be combined with `rewrite`, which deletes the API servers' compaction key",
            },
          ]
        : []),
    ];
  },
  async open(plan, context) {
    const { members, prng, watchers, nowNs, onEvent } = context;
    const isLarge = context.keys.count > FULL_LIST_KEYS_MAX;
    const listedKeys = new ListedKeys(context.keys, context.kv, isLarge);
    const turns = new DecodingTurns();
    const tally = { lists: 0, timeouts: 0 };
    // Every API server of a member finds out for itself what that member lacks.
    const noted = new Set<string>();
    const noteOnce = (text: string): void => {
      if (!noted.has(text)) onEvent({ atNs: nowNs(), kind: "note", text });
      noted.add(text);
    };
    const watcherOf = (index: number): Watcher | null => watchers[index % members.length] ?? null;
    // The API servers' connections are not awaited: each server stays idle until it has one.
    const apiServers = Array.from({ length: plan.apiServers }, (_, index) => {
      const member = members[index % members.length] as LoadMember;
      const { address, scheme = "http" } = member;
      return new ApiServer({
        ...context,
        plan,
        index,
        listedKeys,
        turns,
        tally,
        listDeadlineMs: plan.listDeadlineMs ?? context.deadlineMs,
        get member() {
          return member.name;
        },
        // Compaction requires the root role.
        link: { ...context, address, scheme, prng: prng.fork(), login: context.operator },
        watcher: watcherOf(index),
        note: noteOnce,
        onUnanswered: (name) => {
          if (isLarge && !context.signal.aborted) onEvent({ atNs: nowNs(), kind: "list-unanswered", member: name });
        },
      });
    });
    const { relistAfterMs, relistBackoff } = plan;
    const listers = apiServers.flatMap((apiServer, index) => {
      const watcher = watcherOf(index);
      const backoff = relistBackoff === undefined ? undefined : newBackoff(relistBackoff, prng.fork());
      return watcher === null ? [] : { watcher, backoff, relist: () => apiServer.relist() };
    });
    const options = { ...context, outlastsPhases: outlastsPhases(plan) };
    const relists = relistAfterMs === undefined ? null : new Relists(listers, { ...options, relistAfterMs });
    const interrupt = (): void => {
      for (const apiServer of apiServers) apiServer.interrupt();
    };
    context.signal.addEventListener("abort", interrupt);
    return {
      async during(phase, ended) {
        await Promise.all([...apiServers.map((one) => one.run(phase, ended)), relists?.run(ended)]);
      },
      async finish() {
        relists?.endStorm();
        await relists?.idle();
        await Promise.all(apiServers.map((one) => one.finish()));
        if (tally.timeouts > 0) onEvent({ atNs: nowNs(), kind: "lists-timed-out", ...tally });
      },
      restartAt: () => {
        for (const apiServer of apiServers) apiServer.forgetRevisions();
      },
      close: () => {
        context.signal.removeEventListener("abort", interrupt);
        relists?.endStorm();
        for (const apiServer of apiServers) apiServer.close();
      },
    };
  },
};

/** Without RangeStream, which only a run shows, each API server holds a page, or all values for a periodic list. */
function bytesPerKey({ apiServers, pageKeys, listEveryMs }: KubernetesPlan, { keys }: Plan): number {
  const heldShare = listEveryMs === undefined ? Math.min(1, pageKeys / keys.count) : 1;
  return LISTED_KEY_MEMORY_BYTES + apiServers * heldShare * meanValueBytes(keys);
}

function recordsPerSecond({ apiServers, listEveryMs }: KubernetesPlan, { keys, phases }: Plan): Partial<Amounts> {
  // Relists have no rate.
  if (listEveryMs === undefined) return {};
  // Each round lists the keys twice: in pages, and whole.
  const listed = apiServers * (1000 / listEveryMs) * 2 * keys.count;
  if (keys.count <= FULL_LIST_KEYS_MAX) return { listBytes: listed * LISTED_KEY_BYTES };
  // Each request may change a key, whose new key-value the next list must record. A closed loop's rate is unknown.
  const rates = phases.map(({ loop }) => (loop.kind === "closed" ? 0 : Math.max(loop.ratePerSecond, loop.to ?? 0)));
  return { listBytes: listed * SHARED_KEY_BYTES + Math.min(listed, Math.max(...rates)) * LISTED_KEY_BYTES };
}

function wholeListBytes({ keys }: Plan): number {
  return keys.count * (Buffer.byteLength(keys.prefix) + meanValueBytes(keys) + KEY_OVERHEAD_BYTES);
}

/** What keeps the plan from having or from measuring a relist. */
function relistErrors({ clients, phases, faults }: Plan): readonly ValidationError[] {
  const unwatched = "must be at least 1 with `kubernetes.relistAfter`, which needs a watch to be cancelled";
  const taken = "is the name of the interval in which API servers list again, with `kubernetes.relistAfter`";
  const nameErrors = (key: string, named: readonly { readonly name: string }[]): readonly ValidationError[] =>
    named.flatMap(({ name }, i) => (name.toLowerCase() === RELIST ? { path: [key, i, "name"], message: taken } : []));
  return [
    ...(clients.watchersPerMember === 0 ? [{ path: ["clients", "watchersPerMember"], message: unwatched }] : []),
    ...nameErrors("phases", phases),
    ...nameErrors("faults", faults),
  ];
}
