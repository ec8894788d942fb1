/** After the load: waits until members and watchers have caught up, and collects what the checks need of the end. */

import type { Prng } from "../../base/prng.ts";
import { ProgressDeadline } from "../../base/progress-deadline.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { MemberProbe } from "../cluster/probe.ts";
import type { LoadDriver, PhaseRun } from "../load/driver.ts";
import { exemptMembers, hasQuorumWithout } from "../model/exempt.ts";
import type { Plan } from "../model/plan.ts";
import type { Registry } from "../registry.ts";
import type { Progress } from "./hooks.ts";
import type { Journal } from "./journal.ts";
import { Standstill } from "./standstill.ts";

/** Without any member having got further. */
const CONVERGE_LIMIT_MS = 20_000;
/** Altogether, for members that get on slowly: on a busy machine they may be far behind. */
const CONVERGE_MOST_MS = 120_000;
const CONVERGE_POLL_MS = 50;
/** For one try to have a read confirmed. */
const SERVES_LIMIT_MS = 1_000;
const PATHS_LIMIT_MS = 5000;
/** For one attempt to commit a write. */
const WRITE_TIMEOUT_MS = 5000;
/** Without any event for a watcher that is behind. Dropped events need no such wait: the fence exposes them. */
const CATCH_UP_IDLE_MS = 60_000;
/** Altogether, for watchers that are still receiving events. */
const CATCH_UP_MOST_MS = 300_000;
const FENCE_AFTER_MS = 2000;
/** Where no check is about watches: only the last deliveries are missing in the figures then. */
const UNCHECKED_CATCH_UP_LIMIT_MS = 1000;
/** Without any answer to the final reads. */
const FINAL_READS_IDLE_MS = 10_000;
/** As long as etcd works on a request of its own accord: 5 s and two election time-outs. */
const LATE_WRITES_MS = 7000;

export interface Settling {
  readonly cluster: Cluster;
  readonly registry: Pick<Registry, "checks">;
  /** Of the plan: some of them ask the members something. */
  readonly checks: Plan["checks"];
  /** How long the cluster may take to recover from a fault. Absent: no longer than the usual wait. */
  readonly recoveryMs?: number;
  readonly prng: Prng;
  readonly journal: Journal;
  readonly signal: AbortSignal;
}

/**
 * After the load, with every fault healed: clients reach the members, these agree, watchers catch up, and every key is read where a check
 * needs that. `shared`: others may write to the store, too. Who is interrupted has not waited: then nobody is said to have been late.
 */
export async function settle(context: Settling, driver: LoadDriver, shared: boolean): Promise<PhaseRun> {
  const { cluster, checks, signal } = context;
  const { nowNs, record } = context.journal;
  await seePaths(context);
  const { behind, unserved } = await converge(context, shared ? driver.newestChange : null);
  const serving = (): readonly string[] => expectedMembers(context).filter((name) => unserved[name] !== "reads");
  const isChecked = checks.includes("watch");
  const absent = cluster.members.map(({ name }) => name).filter((name) => !serving().includes(name));
  const startedNs = nowNs();
  const caughtUp = await (isChecked
    ? driver.watchersCaughtUp(CATCH_UP_IDLE_MS, [...absent, ...behind], {
        timeoutMs: CATCH_UP_MOST_MS,
        fenceAfterMs: FENCE_AFTER_MS,
      })
    : driver.watchersCaughtUp(UNCHECKED_CATCH_UP_LIMIT_MS, [...absent, ...behind]));
  const progressing = !caughtUp && nowNs() - startedNs >= CATCH_UP_MOST_MS * 1e6;
  if (caughtUp || (isChecked && !signal.aborted))
    record({ atNs: nowNs(), kind: "watchers-waited", caughtUp, ...(progressing ? { progressing } : {}) });
  for (const { name: check, observe } of context.registry.checks)
    if (checks.includes(check) && observe !== undefined && !signal.aborted)
      await observe(cluster).then(
        (observation) => record({ atNs: nowNs(), kind: "observed", check, ...observation }),
        (error: Error) => record({ atNs: nowNs(), kind: "harness-broke", reason: `check ${check}: ${error?.message}` }),
      );
  const areNeeded = context.registry.checks.some(
    ({ name, needsFinalReads }) => needsFinalReads && checks.includes(name),
  );
  return await driver.finalReads(FINAL_READS_IDLE_MS, areNeeded ? serving() : []);
}

/** The members that must serve: those that have not crashed and are not exempt. */
function expectedMembers({ cluster, journal }: Settling): readonly string[] {
  const names = cluster.members.map(({ name }) => name);
  const exempt = exemptMembers(journal.events, names);
  return cluster.members.flatMap(({ name, hasCrashed }) => (hasCrashed || exempt.includes(name) ? [] : [name]));
}

/** Waits until no request of unknown outcome can take effect any more. */
export async function lateWrites(progress: Progress): Promise<void> {
  progress.say(`waiting ${LATE_WRITES_MS / 1000} s for requests of unknown outcome`);
  await new Promise<void>((resolve) => nodeClock.after(LATE_WRITES_MS, resolve));
}

/**
 * Whether clients reach, through its proxy, every member that answers past it. Where they do not, the fault is the harness's own: a
 * proxy that hangs, a network taken away; and members or watchers that do not catch up then prove nothing.
 */
async function seePaths(context: Settling): Promise<void> {
  const { cluster, prng, signal, journal } = context;
  const { nowNs, record } = journal;
  if (cluster.launched === null) return;
  const probeOf = (endpoint: string): MemberProbe =>
    new MemberProbe(endpoint, prng.fork(), { login: cluster.logins?.operator });
  const seen = cluster.members.map(async ({ name, clientEndpoint, directClientEndpoint }) => {
    if (!expectedMembers(context).includes(name)) return;
    const probe = probeOf(clientEndpoint);
    // As new as the other: connections that have long been open tell nothing about one that is not.
    const direct = probeOf(directClientEndpoint);
    try {
      const polling = { clock: nodeClock, intervalMs: CONVERGE_POLL_MS, timeoutMs: PATHS_LIMIT_MS, signal };
      if ((await pollUntil(() => probe.status(), polling)) !== null || signal.aborted) return;
      // The member may have come up between the two probes.
      if ((await direct.status()) !== null && !(await answersNow(probeOf(clientEndpoint))))
        record({ atNs: nowNs(), kind: "harness-broke", reason: `${name} answers, but not through its proxy` });
    } finally {
      probe.close();
      direct.close();
    }
  });
  await Promise.all(seen);
}

/** Asked by somebody who has not tried in vain before, and so does not wait. */
async function answersNow(probe: MemberProbe): Promise<boolean> {
  return (await probe.status().finally(() => probe.close())) !== null;
}

interface Converged {
  /** Members that stay behind the others for good: so do their watchers. */
  readonly behind: readonly string[];
  readonly unserved: Readonly<Record<string, "reads" | "writes">>;
}

/**
 * Waits until every expected member serves and has reached `needed`, or shows the same revision where that is null, and
 * records the result. The wait goes on while the slowest member makes progress.
 */
async function converge(context: Settling, needed: number | null): Promise<Converged> {
  const { cluster, signal, journal, recoveryMs = 0 } = context;
  const { nowNs, record } = journal;
  const [startNs, startMs] = [nowNs(), nodeClock.monotonicMs()];
  const idleMs = Math.max(CONVERGE_LIMIT_MS, recoveryMs);
  const mostMs = Math.max(CONVERGE_MOST_MS, 2 * idleMs);
  const patience = new ProgressDeadline({ startMs, idleMs, maxMs: mostMs });
  const served = new Set<string>();
  const standstill = new Standstill(cluster);
  const attempt = async (): Promise<Converged | null> => {
    // Without a leader members may agree and not stay as they are.
    const living = expectedMembers(context);
    const serving = living
      .filter((name) => !served.has(name))
      .map(async (name) => {
        if (await cluster.servesLinearizable(name, SERVES_LIMIT_MS)) served.add(name);
      });
    await Promise.all(serving);
    const revisions = await cluster.revisions();
    const seen = living.map((name) => revisions[name] ?? null);
    for (const name of living) if ((revisions[name] ?? null) === null) served.delete(name);
    const agree = seen.every(
      (revision) => revision !== null && (needed === null ? revision === seen[0] : revision >= needed),
    );
    if (!agree && signal.aborted) return { behind: [], unserved: {} };
    const nowMs = nodeClock.monotonicMs();
    // Where others write, too, no member stands still.
    const behind = agree || needed !== null ? [] : await standstill.behind(living, revisions, nowMs);
    patience.observe(Math.min(...seen.map((revision) => revision ?? 0)), nowMs);
    const isOver = patience.isExpired(nowMs);
    const hasQuorum = hasQuorumWithout(cluster.members.length - living.length, cluster.members.length);
    const isReady = agree && living.every((name) => served.has(name));
    if (isReady || isOver || behind.length > 0 || !hasQuorum || signal.aborted) {
      const unread = isOver ? living.filter((name) => !served.has(name)) : [];
      const unwritten = isReady && hasQuorum ? await refusingWrites(context, idleMs) : [];
      const unserved = Object.fromEntries([
        ...unread.map((name) => [name, "reads"] as const),
        ...unwritten.map((name) => [name, "writes"] as const),
      ]);
      const atNs = nowNs();
      record({
        atNs,
        kind: "converged",
        converged: agree && !cluster.members.some(({ hasCrashed }) => hasCrashed),
        // A member that does not answer has no revision to show: -1 in the file.
        revisions: Object.fromEntries(Object.entries(revisions).map(([name, revision]) => [name, revision ?? -1])),
        ...(needed === null ? {} : { needed }),
        unserved,
        waitedNs: atNs - startNs,
        ...(!isReady && nowMs - startMs > mostMs ? { progressing: true } : {}),
      });
      return { behind, unserved };
    }
    return null;
  };
  // There is no timeout here: `attempt` gives up by its own deadline.
  return (await pollUntil(attempt, { clock: nodeClock, intervalMs: CONVERGE_POLL_MS })) as Converged;
}

/**
 * The expected members that commit no write within `timeoutMs`. Reads alone would miss a write path that the last fault
 * left stuck. Another owner's cluster is not written to outside the run's keys.
 */
async function refusingWrites(context: Settling, timeoutMs: number): Promise<readonly string[]> {
  const { cluster, prng, signal } = context;
  if (cluster.launched === null) return [];
  const refusing = cluster.members.map(async ({ name, directClientEndpoint }) => {
    const probe = new MemberProbe(directClientEndpoint, prng.fork(), { login: cluster.logins?.operator });
    const isExcused = (): boolean => {
      // A member may crash meanwhile, and the quorum go with it.
      const expected = expectedMembers(context);
      const hasQuorum = hasQuorumWithout(cluster.members.length - expected.length, cluster.members.length);
      return signal.aborted || !hasQuorum || !expected.includes(name);
    };
    try {
      const polling = { clock: nodeClock, intervalMs: CONVERGE_POLL_MS, timeoutMs };
      const commits = await pollUntil(() => isExcused() || probe.servesWrites(WRITE_TIMEOUT_MS), polling);
      return commits || isExcused() ? [] : [name];
    } finally {
      probe.close();
    }
  });
  return (await Promise.all(refusing)).flat();
}
