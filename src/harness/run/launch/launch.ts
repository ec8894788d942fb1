/** Launches or connects to a run's cluster, and records its members' starts and exits. */

import { assert } from "../../../base/assert.ts";
import type { Prng } from "../../../base/prng.ts";
import type { Credentials } from "../../../client/credentials.ts";
import type { TlsOptions } from "../../../env/node/streams-tls.ts";
import type { StreamNetwork } from "../../../env/streams.ts";
import type { AppDeployment } from "../../apps/runtimes/applications.ts";
import { networkOf } from "../../cluster/client.ts";
import { allMemberNames, allProcessNames, type Cluster, type LaunchedCluster } from "../../cluster/cluster.ts";
import { connectDisposable } from "../../cluster/commanded-cluster.ts";
import { connectEndpoints } from "../../cluster/external-cluster.ts";
import { memberLogFile } from "../../cluster/paths.ts";
import { inspectMachine } from "../../host/environment.ts";
import { logTail } from "../../host/managed-process.ts";
import { readThresholds, whyNoPlace } from "../../metrics/thresholds.ts";
import { type BuildIdentity, labelWithOrigin } from "../../model/build.ts";
import type { MeasuredRoundTrip } from "../../model/delays.ts";
import { plural } from "../../model/format.ts";
import { isDeclaredDisposable, isExternal, type Plan } from "../../model/plan.ts";
import { hasStatusLeader } from "../../model/roles.ts";
import type { MachineEnvironment } from "../../model/samples.ts";
import { securityLabels } from "../../model/security.ts";
import { PatternThread } from "../../patterns/thread.ts";
import { effectiveSettings } from "../../plan/effective-settings.ts";
import { logPatternsOf } from "../../plan/log-patterns.ts";
import { CrashReasons } from "../../targets/crash-signature.ts";
import type { Journal } from "../journal.ts";
import { LogWatch } from "../observe/logged-failures.ts";
import type { Runtime } from "./model.ts";

/** Credentials for an external cluster. */
export interface Access {
  /** The TLS settings for https endpoints. */
  readonly tls: TlsOptions;
  /** The user to log in as. Required if authentication is enabled. */
  readonly user?: Credentials | undefined;
  /** The target file declares the cluster disposable, and the user has confirmed that. Default: false. */
  readonly disposable?: boolean;
  /** The backend quota that the user has stated. Infinite for a store without one. */
  readonly quotaBytes?: number | undefined;
}

/** How to use an external cluster. */
export interface Connection {
  readonly access: Access;
  /** The prefix of all keys that are written, which no other client uses. They are deleted afterwards. */
  readonly keyPrefix: string;
  readonly log: (text: string) => void;
}

/** The cluster under load, and what the report says about it. */
export interface SystemUnderTest {
  readonly cluster: Cluster;
  /** Absent if the plan has none. */
  readonly apps?: AppDeployment | undefined;
  /** Absent for an external cluster, and if nothing records what it finds. */
  readonly logs?: LogWatch | undefined;
  /** Searches the logs and the output of the applications. Absent for an external cluster. */
  readonly patterns?: PatternThread | undefined;
  /** The network for connections to the members' `clientEndpoint`. */
  readonly network: StreamNetwork;
  /** What `network` was made with, if it speaks TLS. */
  readonly tls: TlsOptions | undefined;
  /** The plan, with the key prefix that the load uses. */
  readonly plan: Plan;
  /** Describes the cluster for the report. */
  readonly description: string;
  readonly build: BuildIdentity;
  /** The builds that faults switch members to. Absent for an external cluster. */
  readonly otherBuilds?: readonly BuildIdentity[];
  /** The build's display name. Absent for an external cluster. */
  readonly buildName?: string;
  readonly machine: MachineEnvironment;
  /** Absent without a topology. */
  readonly roundTrips?: readonly MeasuredRoundTrip[];
}

/** Takes what the search of the members' logs finds. */
export type LogRecorder = Pick<Journal, "nowNs" | "record">;

/** The number of log lines shown after an unplanned exit. */
const LAST_LINES = 5;
/** The storage of an external cluster cannot be measured. */
const UNKNOWN_STORAGE = { filesystem: "unknown", fsyncP99Ns: null } as const;

/**
 * Launches the cluster in the run folder, and records each start, unrequested exit and logged failure in the journal.
 * Rejects as `Runtime.launch` does.
 */
export async function launchMembers(
  runtime: Runtime,
  plan: Plan,
  folder: string,
  prng: Prng,
  signal: AbortSignal,
  journal?: Journal,
  logRecorder: LogRecorder | undefined = journal,
): Promise<SystemUnderTest> {
  const onBroken = (reason: string): void => journal?.record({ atNs: journal.nowNs(), kind: "harness-broke", reason });
  const { cluster, apps, machine, runsAs } = await runtime.launch(folder, prng.uint32(), { onBroken });
  if (journal !== undefined) recordMembers(cluster, folder, journal);
  const thread = new PatternThread(signal, onBroken);
  const label = labelWithOrigin(runtime.label, runtime.identity);
  return {
    cluster,
    apps,
    patterns: thread,
    logs: logRecorder && watchLogs(cluster, plan, folder, thread, logRecorder),
    network: networkOf(cluster.tls),
    tls: cluster.tls,
    plan,
    description: [label, plural(cluster.members.length, "member"), runsAs, ...securityLabels(plan)].join(", "),
    build: runtime.identity,
    otherBuilds: [...runtime.builds.others.values()].map(({ identity }) => identity),
    buildName: runtime.label,
    machine,
  };
}

function watchLogs(
  cluster: LaunchedCluster,
  plan: Plan,
  folder: string,
  thread: PatternThread,
  { nowNs, record }: LogRecorder,
): LogWatch {
  const files = new Map(allProcessNames(cluster).map((name) => [name, memberLogFile(folder, name)]));
  const whyIncomplete = (member: string): string | null => cluster.whyLogIncomplete?.(member) ?? null;
  const { logsOnlyProblems } = effectiveSettings(plan);
  const patterns = logPatternsOf(plan);
  if (patterns.length > 0) thread.start();
  const helpers = helpersOf(cluster);
  const logs = new LogWatch({ files, whyIncomplete, patterns, thread, logsOnlyProblems, helpers, nowNs, record });
  for (const role of cluster.roles?.values() ?? [cluster])
    for (const { name, pid } of role.members) if (pid !== null) logs.expectLog(name);
  cluster.onStart((member) => logs.expectLog(member));
  return logs;
}

/** The role of each process that neither serves the clients, nor has peers or an election that Status shows. */
function helpersOf(serving: LaunchedCluster): ReadonlyMap<string, string> {
  const helpers = [...(serving.roles ?? [])].filter(([, cluster]) => {
    const { role } = cluster.builds.initial;
    return cluster !== serving && role !== undefined && !role.hasPeers && !hasStatusLeader(role);
  });
  return new Map(helpers.flatMap(([role, cluster]) => allMemberNames(cluster).map((name) => [name, role] as const)));
}

function recordMembers(cluster: LaunchedCluster, folder: string, journal: Journal): void {
  for (const { name, pid } of cluster.members)
    if (pid !== null) journal.record({ atNs: 0, kind: "member-started", member: name, pid });
  const exitsNs = new Map<string, number>();
  cluster.onStart((member, pid) => {
    const started = { atNs: journal.nowNs(), kind: "member-started", member, pid } as const;
    const downSinceNs = exitsNs.get(member);
    exitsNs.delete(member);
    journal.record(downSinceNs === undefined ? started : { ...started, downSinceNs });
  });
  const reasons = new CrashReasons((log) => cluster.builds.initial.crashSignature(log));
  cluster.onExit(({ member, code, signal, planned, crashed, cause, explanation, refusal, killedAfterMs, hasDump }) => {
    const atNs = journal.nowNs();
    exitsNs.set(member, atNs);
    const log = memberLogFile(folder, member);
    const reason = reasons.ended(log, crashed ? { code, signal } : null) ?? explanation ?? null;
    if (killedAfterMs !== undefined)
      journal.record({ atNs, kind: "stop-timed-out", member, afterNs: killedAfterMs * 1e6 });
    if (hasDump) journal.record({ atNs, kind: "goroutines-dumped", member });
    if (planned && explanation === undefined) return;
    if (refusal !== undefined)
      journal.record({ atNs, kind: "member-exited", member, code, signal, planned, crashed: false, refusal });
    else if (allProcessNames(cluster).includes(member)) {
      const exit = { atNs, kind: "member-exited", member, code, signal, planned, crashed } as const;
      journal.record(reason === null ? exit : { ...exit, reason });
      if (!planned) journal.note(`the end of ${member}'s log:\n${logTail(log, LAST_LINES)}`);
    } else
      journal.record({
        atNs,
        kind: "harness-broke",
        reason: cause ?? `${member} exited during the run (${signal ?? code ?? "connection lost"})`,
      });
  });
}

/** Connects to the plan's endpoints. Rejects with `TargetError`. */
export async function connectMembers(
  { access, keyPrefix, log }: Connection,
  plan: Plan,
  folder: string,
  prng: Prng,
): Promise<SystemUnderTest> {
  const disposable = access.disposable === true && isDeclaredDisposable(plan.target) ? plan.target : null;
  assert(isExternal(plan.target), "the target is external");
  const { endpoints, traits } = plan.target;
  const options = { endpoints, traits, ...access, keyPrefix, prng: prng.fork(), log };
  const cluster = await (disposable === null
    ? connectEndpoints(options)
    : connectDisposable(disposable, folder, { ...options, needsStatus: plan.faults.length > 0 }));
  const names = cluster.members.map(({ name }) => name);
  for (const { text, figure } of readThresholds(plan).thresholds) {
    const reason = whyNoPlace(figure, names);
    if (reason !== null) log(`the threshold ${text} cannot be met, because ${reason}`);
  }
  const description = `version ${cluster.version} at ${endpoints.join(", ")}, external cluster`;
  const machine = { ...inspectMachine(), ...UNKNOWN_STORAGE };
  // The Status RPC reports a version and no commit.
  const build = { version: cluster.version, commit: null, dirty: false };
  return {
    cluster,
    network: cluster.network,
    tls: access.tls,
    plan: { ...plan, keys: { ...plan.keys, prefix: keyPrefix } },
    description,
    build,
    machine,
  };
}
