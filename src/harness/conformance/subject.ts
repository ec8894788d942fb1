/** Launches or connects to the store that a conformance run tests. */

import { randomBytes } from "node:crypto";
import { assert } from "../../base/assert.ts";
import type { TlsOptions } from "../../env/node/streams-tls.ts";
import { GrpcError } from "../../grpc/status.ts";
import { KV, Maintenance } from "../../proto/gen/rpc.ts";
import type { BenchTarget } from "../bench/target.ts";
import type { LaunchedCluster, MemberExit } from "../cluster/cluster.ts";
import { wasUnreachable } from "../cluster/external-cluster.ts";
import { exitText } from "../cluster/ready.ts";
import { whyHandshakeFails } from "../host/handshake.ts";
import { readLogEnd } from "../host/managed-process.ts";
import type { BuildIdentity } from "../model/build.ts";
import { isDenied } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { plural } from "../model/format.ts";
import { isExternal, isFileTarget, memberNames, type Plan, type PlannedFault } from "../model/plan.ts";
import { hasStatusLeader } from "../model/roles.ts";
import type { SecurityFeature } from "../model/security.ts";
import { traitsOf } from "../model/store-traits.ts";
import { RunError } from "../run/error.ts";
import { guardQuota } from "../run/external/quota-guard.ts";
import { unlessForced } from "../run/hooks.ts";
import { clusterPlanText, type ManagedCluster, withManagedCluster } from "../run/managed-cluster.ts";
import type { InjectedFault } from "../run/observe/on-demand.ts";
import type { SeriesContext } from "../run/series/series.ts";
import { GO_ETCD_FORMAT } from "../targets/go-etcd.ts";
import { offeredSecurity } from "../targets/security.ts";
import { errorText } from "./exchange.ts";
import { NO_QUORUM, type OutageKind, type ProbeContext } from "./probe.ts";
import type { Crash } from "./result.ts";
import type { Row } from "./row.ts";
import { cleanUp } from "./runner.ts";
import { Scope } from "./scope.ts";
import { Store } from "./store.ts";
import type { StoreFacts } from "./verdict.ts";

/** The largest value that a row writes to a cluster that is not disposable. */
const LARGEST_WRITE_BYTES = 2 ** 20;
const RIGHTS_ADVICE = "; pass another --user or --prefix";

export interface SubjectOptions {
  /** The run's keys go below this prefix, in a folder with a random name. */
  readonly keyPrefix: string;
  /** How long to wait for each response. */
  readonly timeoutMs: number;
  /** Where a launched cluster keeps its data. */
  readonly reportsDir: string;
  /** Gets what is found in the logs of a launched cluster. */
  readonly onLogEvent?: (event: RunEvent) => void;
  /** The features to launch the cluster with. Default: those of its plan. */
  readonly security?: readonly SecurityFeature[] | undefined;
}

/** A store that is ready for rows. */
export interface Subject extends StoreFacts, Pick<ProbeContext, "store" | "secured" | "outage" | "withoutQuorum"> {
  /** Describes the store for the report. */
  readonly description: string;
  /** Absent for an external cluster, whose description has the version that it reports. */
  readonly build?: BuildIdentity;
  /** Aborts before the rows fill an external cluster's quota. Its reason is a sentence for the user. */
  readonly nearQuota?: AbortSignal;
  /** The features that a further cluster of this target can be launched with. */
  readonly security: readonly SecurityFeature[];
  /** The processes that have crashed so far. "unplanned" adds those that exited with the code 0. */
  exits(which: "crashed" | "unplanned"): readonly Crash[];
  /** Keeps the members' logs in this new folder. Absent for a cluster that was not launched. */
  keepLogsIn?(folder: string): void;
}

/**
 * The plan of a target's cluster. It names the outages, so that the disks are set up for them at launch. An outage
 * of all members reaches every role of a target file but a managed one, because the role that serves the clients
 * may not be the one that stores the data.
 */
export function subjectPlanText({ target, members }: Plan, outages: readonly NonNullable<Row["outage"]>[]): string {
  const roles = isFileTarget(target)
    ? target.roles.filter(({ isManaged }) => isManaged !== true)
    : [{ name: undefined, count: null, hasLeader: true }];
  const electing = roles.findLast(hasStatusLeader);
  const others = memberNames(electing === undefined ? 0 : (electing.count ?? members)).slice(1);
  const faults = (isExternal(target) ? [] : outages).flatMap((kind): object[] =>
    kind === NO_QUORUM
      ? others.map((member) => ({ kill: { member }, role: electing?.name, name: `${NO_QUORUM}-${member}` }))
      : roles.map(({ name: role }, i) => ({ [kind]: { member: "all" }, role, name: `${kind}-${i + 1}` })),
  );
  return clusterPlanText(
    {},
    faults.map((fault, i) => ({ ...fault, at: `${i}m` })),
  );
}

/** The faults that `subjectPlanText` planned for an outage. */
function faultsOf({ faults }: Plan, kind: NonNullable<Row["outage"]>): readonly PlannedFault[] {
  return faults.filter(({ name }) => name.startsWith(`${kind}-`));
}

/**
 * `withCluster` for a store under test. An external one gets only raw requests, because it may lack the RPCs with which
 * the harness connects to a cluster.
 */
export async function withSubject<Result>(
  target: BenchTarget,
  options: SubjectOptions,
  { progress, interruption, environment }: SeriesContext,
  body: (subject: Subject) => Promise<Result>,
): Promise<Result> {
  const { plan, registry, access } = target;
  const { reportsDir, timeoutMs, onLogEvent, security } = options;
  const log = (text: string): void => progress.log(text);
  const scope = new Scope(`${options.keyPrefix}conformance-${randomBytes(4).toString("hex")}/`);
  const storeAt = (endpoints: readonly string[], tls: TlsOptions, isDisposable: boolean): Store =>
    Store.at(endpoints, tls, { scope, isDisposable, timeoutMs });
  const { deviations, lacks } = traitsOf(plan.target);
  if (isExternal(plan.target)) {
    const { endpoints } = plan.target;
    const store = storeAt(endpoints, access.tls, access.disposable === true);
    const abandon = (error: unknown): never => {
      store.close();
      throw error;
    };
    const version = await greet(store, endpoints, target).catch(abandon);
    await requireWriteRight(store).catch(abandon);
    const full = new AbortController();
    // Some rows write as fast as the store allows.
    const guarding = {
      demand: { largestBytes: LARGEST_WRITE_BYTES, totalBytes: Number.POSITIVE_INFINITY },
      log,
      onFull: (why: string) => full.abort(why),
    };
    // On a disposable cluster, the rows raise and disarm the alarm themselves.
    const guard = store.isDisposable ? null : await guardQuota(endpoints, access, guarding).catch(abandon);
    store.writeBudget = guard?.budget;
    log(`all keys of this run have the prefix ${scope.prefix}`);
    const warn = (reason: string): void => log(`keys with the prefix ${scope.prefix} remain (${reason})`);
    const close = async (): Promise<void> => {
      await guard?.stop();
      const reason = await cleanUp(store).finally(() => store.close());
      if (reason !== null) warn(reason);
    };
    const description = `external cluster, version ${version ?? "unknown"}, ${store.isDisposable ? "" : "not "}disposable`;
    const subject = {
      store,
      description,
      version,
      knownIssues: [],
      deviations,
      lacks,
      outage: null,
      security: [],
      exits: () => [],
    };
    const kill = (): void => warn("there was no time to remove them");
    return await unlessForced(body({ ...subject, nearQuota: full.signal }).finally(close), interruption, { kill });
  }
  const launch = { plan, registry, reportsDir, keep: false, environment, log, interruption, sparesLinks: true };
  return await withManagedCluster({ ...launch, onLogEvent, security }, async (managed) => {
    const endpoints = managed.cluster.members.map(({ directClientEndpoint }) => directClientEndpoint);
    const store = storeAt(endpoints, managed.cluster.tls ?? {}, true);
    const kills = faultsOf(plan, NO_QUORUM);
    try {
      return await body({
        ...securityFactsOf(managed.cluster, target),
        exits: watchExits(managed.cluster),
        store,
        description: `${managed.label}, ${plural(endpoints.length, "endpoint")}`,
        build: managed.build,
        version: await greet(store, endpoints, target),
        knownIssues: managed.cluster.builds.initial.knownIssues,
        deviations,
        lacks,
        outage: (kind, recovered) => outage(managed, target, kind, recovered),
        withoutQuorum: kills.length === 0 ? undefined : (during) => whileInjected(managed, kills, during),
        keepLogsIn: (folder) => {
          managed.logsDestination = folder;
        },
      });
    } finally {
      store.close();
    }
  });
}

function securityFactsOf(
  { keys, members, httpEndpoints = [], builds: { initial } }: LaunchedCluster,
  { plan: { target }, registry }: BenchTarget,
): Pick<Subject, "secured" | "security" | "goEtcdVersion"> {
  assert(!isExternal(target), "the cluster was launched");
  const endpoints = members.map(({ directClientEndpoint }) => directClientEndpoint);
  return {
    secured: keys && { keys, endpoints, httpEndpoints },
    security: offeredSecurity(target, registry.targets, initial),
    goEtcdVersion: initial.dataFormat === GO_ETCD_FORMAT ? initial.version : undefined,
  };
}

function watchExits(cluster: LaunchedCluster): Subject["exits"] {
  const latest = new Map<string, MemberExit>();
  cluster.onExit((exit) => {
    if (!exit.planned && latest.get(exit.member)?.crashed !== true) latest.set(exit.member, exit);
  });
  const crashOf = (exit: MemberExit): Crash => {
    const signature = cluster.builds.initial.crashSignature(readLogEnd(cluster.logFile(exit.member)));
    return { member: exit.member, reason: signature ?? `it ${exitText(exit)}` };
  };
  return (which) => [...latest.values()].filter(({ crashed }) => crashed || which === "unplanned").map(crashOf);
}

/** Rejects with `RunError` if the user may only read, for which the rows would blame the store. */
async function requireWriteRight(store: Store): Promise<void> {
  const { prefix } = store.scope;
  await store.unary(KV.DeleteRange, { key: `${prefix}probe` }).catch((error: unknown) => {
    if (!(error instanceof GrpcError)) throw error;
    if (isDenied(error.message))
      throw new RunError(`the user may not write the keys under ${prefix}${RIGHTS_ADVICE}`, "environment");
  });
}

async function outage(
  managed: ManagedCluster,
  { plan }: BenchTarget,
  kind: OutageKind,
  recovered: () => Promise<void>,
): Promise<void> {
  const faults = faultsOf(plan, kind);
  assert(faults.length > 0, "the cluster was launched for the row's outage", { kind });
  let stateless = 0;
  for (const planned of faults) {
    const { unverified, healed } = await (await managed.inject(planned)).heal();
    // A role may be stateless, as long as another one has the data.
    const isExcused = unverified?.cause === "no-data" && ++stateless < faults.length;
    if ((unverified !== null && !isExcused) || !healed)
      throw new RunError(`fault ${kind}: ${unverified?.reason ?? "the members did not come back"}`, "environment");
    await recovered();
  }
}

async function whileInjected(
  managed: ManagedCluster,
  faults: readonly PlannedFault[],
  during: () => Promise<void>,
): Promise<void> {
  const injected: InjectedFault[] = [];
  const heal = async (): Promise<void> => {
    // A member is not ready until a quorum is back, so they start together.
    for (const { fault, unverified, healed } of await Promise.all(injected.map((one) => one.heal())))
      if (unverified !== null || !healed)
        throw new RunError(`fault ${fault}: ${unverified?.reason ?? "the member did not come back"}`, "environment");
  };
  try {
    for (const planned of faults) injected.push(await managed.inject(planned));
    await during();
  } finally {
    await heal();
  }
}

/**
 * Logs in, and makes sure that the endpoints serve reads and belong to one cluster. Resolves with the version that
 * Status reports, if any. Otherwise rejects with `RunError`.
 */
async function greet(
  store: Store,
  endpoints: readonly string[],
  { access: { user, tls } }: BenchTarget,
): Promise<string | null> {
  let at = endpoints[0] as string;
  try {
    if (user !== undefined && "password" in user) await store.logIn(user.username, user.password);
    const clusterIds = new Set<bigint | undefined>();
    for (const [via, endpoint] of endpoints.entries()) {
      at = endpoint;
      clusterIds.add((await store.unary(KV.Range, { key: store.scope.prefix }, { via })).header?.clusterId);
      if (clusterIds.size > 1) throw new RunError(`${at} and ${endpoints[0]} belong to different clusters`, "usage");
    }
    return (await store.unary(Maintenance.Status, {}).catch(() => null))?.version || null;
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    const ofTls = wasUnreachable(error) ? await whyHandshakeFails(at, tls) : null;
    if (ofTls !== null) throw new RunError(ofTls, "environment");
    const advice = isDenied(error.message) ? RIGHTS_ADVICE : "";
    throw new RunError(`cannot read ${store.scope.prefix} from ${at}: ${errorText(error)}${advice}`, "environment");
  }
}
