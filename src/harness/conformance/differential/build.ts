/** A build under comparison, which plays each sequence of steps on a new cluster. */
import { once } from "node:events";
import { rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { assert } from "../../../base/assert.ts";
import type { BenchTarget } from "../../bench/target.ts";
import { LaunchError, type LaunchedCluster, type MemberExit } from "../../cluster/cluster.ts";
import { exitText } from "../../cluster/ready.ts";
import { readLogEnd } from "../../host/managed-process.ts";
import type { BuildIdentity } from "../../model/build.ts";
import { isExternal, isFileTarget } from "../../model/plan.ts";
import { type StoreTraits, traitsOf } from "../../model/store-traits.ts";
import { unlessInterrupted } from "../../run/hooks.ts";
import { runtimeOfPlan } from "../../run/launch/prepare.ts";
import { withManagedCluster } from "../../run/managed-cluster.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import { GO_ETCD_FORMAT } from "../../targets/go-etcd.ts";
import type { ServerCapability } from "../../targets/target.ts";
import { isEtcd } from "../observe.ts";
import type { Tolerance, Transcript } from "./compare.ts";
import { Player } from "./player.ts";
import { NoResponse } from "./reply.ts";
import { type Scenario, SPARE_URLS } from "./step.ts";

export interface Build {
  /** The target as the user wrote it. */
  readonly name: string;
  readonly identity: BuildIdentity;
  /** Builds of one store have the same value. */
  readonly store: string;
  /** Whether it takes etcd's flags, and serves etcd's HTTP endpoints. */
  readonly isEtcd: boolean;
  readonly goEtcdVersion: string | undefined;
  readonly capabilities: readonly ServerCapability[];
  readonly traits: StoreTraits;
  play(scenario: Scenario, skips: Tolerance["skips"]): Promise<Transcript>;
}

interface BuildOptions {
  readonly reportsDir: string;
  /** How long to wait for each response. */
  readonly timeoutMs: number;
}

/** A scenario takes seconds. This also ends it before its shortest lasting lease could expire. */
const PLAY_TIMEOUT_MS = 180_000;
/** A connection breaks before the exit of its process is reported. */
const EXIT_DELAY_MS = 300;

/** Finds or builds the target's program. Rejects as `runtimeOfPlan` does. */
export async function buildOf(
  { name, plan, registry }: Omit<BenchTarget, "access">,
  { reportsDir, timeoutMs }: BuildOptions,
  { environment, interruption, progress }: SeriesContext,
): Promise<Build> {
  const { target } = plan;
  assert(!isExternal(target), "only a target that is launched can start empty");
  const { signal } = interruption;
  const common = { registry, reportsDir, keep: false, environment, sparesLinks: true };
  const finding = runtimeOfPlan({ ...common, plan, target, signal, log: (text) => progress.log(text) });
  const { builds, identity } = await unlessInterrupted(finding, interruption, "the cluster was up");
  const { dataFormat, version, capabilities } = builds.initial;
  const play: Build["play"] = async (scenario, skips) => {
    const { members = plan.members, flags } = scenario;
    const fitted = { ...plan, faults: [], members, ...(flags && { flags: { ...plan.flags, ...flags } }) };
    let folder: string | undefined;
    try {
      const launch = { ...common, plan: fitted, interruption, injectsFaults: false, log: () => undefined };
      return await withManagedCluster(launch, (managed) => {
        folder = managed.folder;
        return withSpareUrls((spareUrls) => playOn(managed.cluster, scenario, { skips, spareUrls, timeoutMs, signal }));
      });
    } catch (error) {
      if (!(error instanceof LaunchError)) throw error;
      return { entries: [], ending: { field: "crash", reason: error.message }, metrics: new Map() };
    } finally {
      // Every replay of a crash would leave its logs.
      if (folder !== undefined) rmSync(folder, { recursive: true, force: true });
    }
  };
  const traits = traitsOf(target);
  const isGo = dataFormat === GO_ETCD_FORMAT;
  const store = isFileTarget(target) ? `${dataFormat} named ${target.name}` : dataFormat;
  return {
    name,
    identity,
    store,
    isEtcd: isEtcd({ plan, registry }),
    goEtcdVersion: isGo ? version : undefined,
    capabilities,
    traits,
    play,
  };
}

interface PlayOptions extends Pick<Tolerance, "skips">, Pick<BuildOptions, "timeoutMs"> {
  readonly spareUrls: readonly string[];
  readonly signal: AbortSignal;
}

async function playOn(cluster: LaunchedCluster, { steps }: Scenario, options: PlayOptions): Promise<Transcript> {
  const exited = new AbortController();
  cluster.onExit((exit) => {
    if (!exit.planned) exited.abort(exit);
  });
  const signal = AbortSignal.any([options.signal, exited.signal]);
  const player = new Player(cluster, options.spareUrls, options.timeoutMs, signal);
  const { state } = player;
  const metrics = player.metrics.seen;
  const entries: Transcript["entries"][number][] = [];
  const deadlineMs = performance.now() + PLAY_TIMEOUT_MS;
  const lastStop = steps.findLastIndex(({ kind }) => kind === "stop");
  try {
    await player.begin();
    for (const [at, step] of steps.entries()) {
      state.mayApplyAgain = cluster.members.length > 1 || at < lastStop;
      const reply = options.skips(step, state) ? null : await player.play(step);
      if (signal.aborted || performance.now() > deadlineMs) throw new NoResponse("the scenario did not end in time");
      entries.push(reply && { reply, revision: state.newest });
    }
    return { entries, metrics };
  } catch (error) {
    if (!(error instanceof NoResponse)) throw error;
    if (!signal.aborted) await delay(EXIT_DELAY_MS);
    if (!exited.signal.aborted) return { entries, metrics, ending: { field: "hang", reason: error.message } };
    const exit = exited.signal.reason as MemberExit;
    const signature = cluster.builds.initial.crashSignature(readLogEnd(cluster.logFile(exit.member)));
    return { entries, metrics, ending: { field: "crash", reason: signature ?? `${exit.member} ${exitText(exit)}` } };
  } finally {
    player.close();
    // A graceful stop would first hand over the leadership.
    await Promise.all(cluster.members.map(({ name }) => cluster.kill(name)));
  }
}

/** Runs `body` with a URL for each of `SPARE_URLS`, whose listener drops every connection. */
async function withSpareUrls<Result>(body: (urls: readonly string[]) => Promise<Result>): Promise<Result> {
  const servers = SPARE_URLS.map(() => createServer((socket) => socket.destroy()).listen(0, "127.0.0.1"));
  try {
    await Promise.all(servers.map((server) => once(server, "listening")));
    return await body(servers.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`));
  } finally {
    for (const server of servers) server.close();
  }
}
