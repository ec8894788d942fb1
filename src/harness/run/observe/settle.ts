/**
 * The final stage of a run: waits until members and watchers have caught up, and collects the final state for the
 * checks.
 */

import { mostFrequent } from "../../../base/most-frequent.ts";
import type { Prng } from "../../../base/prng.ts";
import { ProgressDeadline } from "../../../base/progress-deadline.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { Cluster, ClusterMember } from "../../cluster/cluster.ts";
import { MemberProbe } from "../../cluster/probe.ts";
import { isLost, whyStoreIsLost } from "../../faults/members/lost.ts";
import type { LoadDriver } from "../../load/driver.ts";
import { isRefusedCall } from "../../load/outcomes.ts";
import type { PhaseRun } from "../../load/phase-runner.ts";
import type { Plan } from "../../model/plan.ts";
import { offers } from "../../model/store-traits.ts";
import { effectiveSettings, requestTimeoutMsOf } from "../../plan/effective-settings.ts";
import { exemptMembers, hasQuorumWithout } from "../../policy/exempt.ts";
import type { Registry } from "../../registry.ts";
import type { Progress } from "../hooks.ts";
import type { Journal } from "../journal.ts";
import { Standstill } from "./standstill.ts";

/** Timeout for convergence while the slowest member makes no progress. */
const CONVERGE_IDLE_MS = 20_000;
/** Overall timeout for convergence. On a busy machine, members can be far behind and catch up slowly. */
const CONVERGE_TIMEOUT_MS = 120_000;
const CONVERGE_POLL_MS = 50;
/** Timeout for one linearizable read that probes a member. */
const READ_TIMEOUT_MS = 1_000;
const PROXY_TIMEOUT_MS = 5000;
/** Timeout for one write that probes a member. */
const WRITE_TIMEOUT_MS = 5000;
/**
 * Timeout while a lagging watcher receives no events. Dropped events need no such wait: a later marker write exposes
 * the gap.
 */
const CATCH_UP_IDLE_MS = 60_000;
/** Overall timeout for watchers that are still receiving events. */
const CATCH_UP_TIMEOUT_MS = 300_000;
const FENCE_AFTER_MS = 2000;
/** Timeout for watchers if the plan has no watch check. At worst, the last deliveries are missing from the metrics. */
const UNCHECKED_CATCH_UP_IDLE_MS = 1000;
/** Timeout while the final reads get no response. */
const FINAL_READS_IDLE_MS = 10_000;

interface Settling {
  readonly cluster: Cluster;
  readonly registry: Pick<Registry, "checks">;
  /** The plan's checks. Some of them query the members after the load. */
  readonly checks: Plan["checks"];
  /** How long the cluster may take to recover from a fault. It can only extend `CONVERGE_IDLE_MS`. */
  readonly recoveryMs?: number;
  readonly prng: Prng;
  readonly journal: Journal;
  readonly signal: AbortSignal;
}

interface Settled {
  readonly finalReads: PhaseRun;
  /** The members that must serve, if each has served a read and a write. Otherwise none, as probing adds nothing. */
  readonly recovered: readonly string[];
  /** The members that have failed no such probe. None without a quorum. */
  readonly responsive: readonly string[];
}

/**
 * Runs after the load, with every fault healed: verifies the proxies, waits for members to converge and watchers to
 * catch up, and reads every key if a check needs it. `shared` means that other clients may write to the store. An
 * interrupt cuts the waits short, and then no member or watcher is reported as late.
 */
export async function settle(context: Settling, driver: LoadDriver, shared: boolean): Promise<Settled> {
  const { cluster, checks, signal } = context;
  const { nowNs, record } = context.journal;
  // A member that has restarted without a quorum responds to nothing, and its probes would wait out their limits.
  if (!(await hasLostStore(context))) await verifyProxies(context);
  const { behind, unserved } = await converge(context, shared ? driver.newestChange : null);
  // Without a quorum, no member serves a final read, or learns of the writes that its watchers still lack.
  const isStoreLost = await hasLostStore(context);
  const serving = (): readonly string[] => expectedMembers(context).filter((name) => unserved[name] !== "reads");
  const isChecked = checks.includes("watch") && !isStoreLost;
  const absent = cluster.members.map(({ name }) => name).filter((name) => !serving().includes(name));
  const startedNs = nowNs();
  const caughtUp = await (isChecked
    ? driver.watchersCaughtUp(CATCH_UP_IDLE_MS, [...absent, ...behind], {
        timeoutMs: CATCH_UP_TIMEOUT_MS,
        fenceAfterMs: FENCE_AFTER_MS,
      })
    : driver.watchersCaughtUp(UNCHECKED_CATCH_UP_IDLE_MS, [...absent, ...behind]));
  const progressing = !caughtUp && nowNs() - startedNs >= CATCH_UP_TIMEOUT_MS * 1e6;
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
  const finalReads = await driver.finalReads(FINAL_READS_IDLE_MS, areNeeded && !isStoreLost ? serving() : []);
  const expected = expectedMembers(context);
  const hasQuorum = !isStoreLost && hasQuorumWithout(cluster.members.length - expected.length, cluster.members.length);
  const responsive = hasQuorum ? expected.filter((name) => unserved[name] === undefined) : [];
  return { finalReads, responsive, recovered: hasQuorum && Object.keys(unserved).length === 0 ? expected : [] };
}

/** The members that must serve: those that have not crashed, are not down because of a crash, and are not exempt. */
function expectedMembers({ cluster, journal }: Settling): readonly string[] {
  const names = cluster.members.map(({ name }) => name);
  const exempt = exemptMembers(journal.events, names);
  const isExcused = ({ name, hasCrashed }: ClusterMember): boolean =>
    hasCrashed || exempt.includes(name) || (cluster.launched !== null && isLost(cluster.launched, name));
  return cluster.members.filter((member) => !isExcused(member)).map(({ name }) => name);
}

async function hasLostStore({ cluster: { launched } }: Settling): Promise<boolean> {
  return launched !== null && (await whyStoreIsLost(launched)) !== null;
}

/** Waits until no request of unknown outcome can still take effect. etcd works on one for its request timeout. */
export async function lateWrites({ target }: Plan, progress: Progress): Promise<void> {
  const waitMs = requestTimeoutMsOf(effectiveSettings({ target }));
  progress.log(`waiting ${waitMs / 1000} s for requests of unknown outcome`);
  await new Promise<void>((resolve) => nodeClock.after(waitMs, resolve));
}

/**
 * Verifies that every member that responds directly also responds through its proxy. If one does not, the harness is
 * broken (a hung proxy, a removed network), and lagging members or watchers prove nothing about the store.
 */
async function verifyProxies(context: Settling): Promise<void> {
  const { cluster, prng, signal, journal } = context;
  const { nowNs, record } = journal;
  if (cluster.launched === null) return;
  const probeOf = (endpoint: string): MemberProbe =>
    new MemberProbe(endpoint, prng.fork(), { login: cluster.logins?.operator, tls: cluster.tls });
  const seen = cluster.members.map(async ({ name, clientEndpoint, directClientEndpoint }) => {
    if (clientEndpoint === directClientEndpoint || !expectedMembers(context).includes(name)) return;
    const probe = probeOf(clientEndpoint);
    // Probe the member directly on a new connection too: a long-open one says nothing about whether new ones succeed.
    const direct = probeOf(directClientEndpoint);
    try {
      const polling = { clock: nodeClock, intervalMs: CONVERGE_POLL_MS, timeoutMs: PROXY_TIMEOUT_MS, signal };
      if ((await pollUntil(() => probe.status(), polling)) !== null || signal.aborted) return;
      // The member may have come up between the two probes.
      if ((await direct.status()) !== null && !(await respondsNow(probeOf(clientEndpoint))))
        record({ atNs: nowNs(), kind: "harness-broke", reason: `${name} responds directly but not through its proxy` });
    } finally {
      probe.close();
      direct.close();
    }
  });
  await Promise.all(seen);
}

/** Sends one status request and closes the probe. Pass a new probe, which has no reconnect backoff to wait for. */
async function respondsNow(probe: MemberProbe): Promise<boolean> {
  return (await probe.status().finally(() => probe.close())) !== null;
}

interface Converged {
  /** Members that are permanently behind the others, and whose watchers therefore cannot catch up. */
  readonly behind: readonly string[];
  readonly unserved: Readonly<Record<string, "reads" | "writes">>;
}

/** The errors of the reads and writes that probe the members. The polls' interval and timeout limit their number. */
class ProbeErrors {
  readonly #errors: { readonly member: string; readonly requests: "reads" | "writes"; readonly error: Error }[] = [];

  listenerFor(member: string, requests: "reads" | "writes"): (error: Error) => void {
    return (error) => this.#errors.push({ member, requests, error });
  }

  /** What the event `converged` records about the errors of these members. */
  summaryOf(unserved: Converged["unserved"]): { readonly frequentReason?: string; readonly wasRefused?: boolean } {
    const lasting = this.#errors.filter(({ member, requests }) => unserved[member] === requests);
    const frequentReason = mostFrequent(lasting.map(({ error }) => error.message));
    if (frequentReason === undefined) return {};
    const wasRefused = [...Map.groupBy(lasting, ({ member }) => member).values()].some(
      (own) => own.filter(({ error }) => isRefusedCall(error)).length > own.length / 2,
    );
    return { frequentReason, wasRefused };
  }
}

/**
 * Waits until every expected member serves requests and has reached revision `needed` (if null: until all report the
 * same revision), and records the result. The timeout extends while the slowest member makes progress.
 */
async function converge(context: Settling, needed: number | null): Promise<Converged> {
  const { cluster, signal, journal, recoveryMs = 0 } = context;
  const { nowNs, record } = journal;
  const [startNs, startMs] = [nowNs(), nodeClock.monotonicMs()];
  const idleMs = Math.max(CONVERGE_IDLE_MS, recoveryMs);
  const maxMs = Math.max(CONVERGE_TIMEOUT_MS, 2 * idleMs);
  const deadline = new ProgressDeadline({ startMs, idleMs, maxMs, gapMaxMs: idleMs / 2 });
  const served = new Set<string>();
  const errors = new ProbeErrors();
  const standstill = new Standstill(cluster);
  const attempt = async (): Promise<Converged | null> => {
    // Require a linearizable read from each member: without a leader, equal revisions may still change.
    const expected = expectedMembers(context);
    const serving = expected
      .filter((name) => !served.has(name))
      .map(async (name) => {
        if (await cluster.servesLinearizable(name, READ_TIMEOUT_MS, errors.listenerFor(name, "reads")))
          served.add(name);
      });
    await Promise.all(serving);
    const revisions = await cluster.revisions();
    const seen = expected.map((name) => revisions[name] ?? null);
    for (const name of expected) if ((revisions[name] ?? null) === null) served.delete(name);
    const agree = seen.every(
      (revision) => revision !== null && (needed === null ? revision === seen[0] : revision >= needed),
    );
    if (!agree && signal.aborted) return { behind: [], unserved: {} };
    const nowMs = nodeClock.monotonicMs();
    // Divergence cannot be detected in a shared store, where other clients keep the revisions moving.
    const behind = agree || needed !== null ? [] : await standstill.behind(expected, revisions, nowMs);
    deadline.observe(Math.min(...seen.map((revision) => revision ?? 0)), nowMs);
    const isOver = deadline.isExpired(nowMs);
    const hasQuorum = hasQuorumWithout(cluster.members.length - expected.length, cluster.members.length);
    const isReady = agree && expected.every((name) => served.has(name));
    if (isReady || isOver || behind.length > 0 || !hasQuorum || signal.aborted || (await hasLostStore(context))) {
      const unread = isOver ? expected.filter((name) => !served.has(name)) : [];
      const unwritten = isReady && hasQuorum ? await membersFailingWrites(context, idleMs, errors) : [];
      const unserved = Object.fromEntries([
        ...unread.map((name) => [name, "reads"] as const),
        ...unwritten.map((name) => [name, "writes"] as const),
      ]);
      const atNs = nowNs();
      record({
        atNs,
        kind: "converged",
        converged: agree && !cluster.members.some(({ hasCrashed }) => hasCrashed),
        // A member that does not respond is recorded with revision -1.
        revisions: Object.fromEntries(Object.entries(revisions).map(([name, revision]) => [name, revision ?? -1])),
        ...(needed === null ? {} : { needed }),
        unserved,
        ...errors.summaryOf(unserved),
        waitedNs: atNs - startNs,
        ...(!isReady && nowMs - startMs > maxMs ? { progressing: true } : {}),
      });
      return { behind, unserved };
    }
    return null;
  };
  // No polling timeout: `attempt` gives up when its own deadline expires.
  return (await pollUntil(attempt, { clock: nodeClock, intervalMs: CONVERGE_POLL_MS })) as Converged;
}

/**
 * Returns the expected members that commit no write within `timeoutMs`. Reads alone would miss a write path that the
 * last fault left stuck. Skips external clusters, where a run writes only its own keys.
 */
async function membersFailingWrites(
  context: Settling,
  timeoutMs: number,
  errors: ProbeErrors,
): Promise<readonly string[]> {
  const { cluster, prng, signal } = context;
  if (cluster.launched === null) return [];
  const profile = offers(cluster.launched.builds.initial, ["etcd-api", "delete.missing"]) ? "etcd" : "kubernetes";
  const failing = cluster.members.map(async ({ name, directClientEndpoint }) => {
    const probe = new MemberProbe(directClientEndpoint, prng.fork(), {
      login: cluster.logins?.operator,
      tls: cluster.tls,
      keyPrefix: cluster.keyPrefix,
    });
    const isExcused = (): boolean => {
      // Look up the members again: one may have crashed meanwhile, and the cluster may have lost its quorum.
      const expected = expectedMembers(context);
      const hasQuorum = hasQuorumWithout(cluster.members.length - expected.length, cluster.members.length);
      return signal.aborted || !hasQuorum || !expected.includes(name);
    };
    try {
      const polling = { clock: nodeClock, intervalMs: CONVERGE_POLL_MS, timeoutMs };
      const onError = errors.listenerFor(name, "writes");
      const commits = await pollUntil(
        () => isExcused() || probe.servesWrites(WRITE_TIMEOUT_MS, profile, onError),
        polling,
      );
      return commits || isExcused() ? [] : [name];
    } finally {
      probe.close();
    }
  });
  return (await Promise.all(failing)).flat();
}
