/**
 * A suite run across pods. The coordinator schedules every shard and keeps the one journal and the history; a pod only
 * executes the runs that it is given.
 */

import { mkdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { nodeCommand } from "../../../base/node-options.ts";
import { hostKind } from "../../metrics/trends/host-kinds.ts";
import { EXIT } from "../../model/exit.ts";
import type { Shard } from "../../model/suite-run.ts";
import { type FanOutRuntime, fanOut, type ShardResults } from "../../worker/fan-out.ts";
import { InputCollector, type PodInputs, portablePath, portablePlugins, portableTarget } from "../../worker/inputs.ts";
import type { Hello, Task } from "../../worker/protocol.ts";
import { type RemoteShard, ShardEnded } from "../../worker/remote-shard.ts";
import { subShard } from "../../worker/split.ts";
import type { Attempt } from "../attempt.ts";
import { addHost, releaseOwnership } from "../folder/journal.ts";
import { compressData } from "../folder/retention.ts";
import { isTimed, keepsFolder, usesPrevious } from "../kinds/catalogue.ts";
import { forbidsDownload } from "../reference.ts";
import { mergedEntries } from "../result/merge.ts";
import { asNoisy } from "../result/noise.ts";
import type { DecidedSuiteRun } from "../result/outcome.ts";
import { overrunMaxMs } from "../schedule.ts";
import { shareOf } from "../start/shard.ts";
import type { Suite } from "../suite.ts";
import { concludeSuiteRun, SuiteRunner } from "../suite-run.ts";
import { type ProbeTimes, probeHost } from "./host-probes.ts";
import { type OpenSuiteRun, openSuiteRun, type SuiteRunOptions } from "./open.ts";
import { argumentsOf } from "./run-arguments.ts";
import { type RunRequest, runOnce } from "./run-once.ts";

/** The number of a job's earlier runs from which a pod estimates how long the next may take. */
const EARLIER_RUNS_SENT = 10;

export interface RunInput extends Omit<RunRequest, "status" | "interruption"> {
  /** The command that starts faultline on the user's machine, for the command in the run's report. */
  readonly program: string;
}

/** `folder` is the absolute path of the run's folder in the pod. */
interface RunReport {
  readonly attempt: Attempt;
  readonly folder: string | null;
}

export const RUN_TASK: Task<RunInput, RunReport> = {
  name: "suite-run",
  async run({ program, ...request }, { interruption, environment, report }) {
    // The coordinator has fetched what it wants of the previous run.
    rmSync(request.folder, { recursive: true, force: true });
    mkdirSync(request.folder, { recursive: true });
    const attempt = await runOnce(
      { ...request, status: () => undefined, interruption },
      {
        program: nodeCommand(process.execPath, process.execArgv, process.argv[1] ?? ""),
        environment: { ...environment, FAULTLINE_PROGRAM: program },
      },
    );
    const folder = attempt.folder === null ? null : resolve(request.folder, attempt.folder);
    // Report the result before the folder, because the pod may be killed while it compresses the data.
    report({ attempt, folder: null });
    if (folder === null) return;
    if (attempt.exitCode !== EXIT.pass && keepsFolder(attempt)) await compressData(folder);
    report({ attempt, folder });
  },
};

export const PROBE_TASK: Task<null, ProbeTimes> = {
  name: "probe",
  run: async (_, { folder, report }) => report(probeHost(folder)),
};

interface PodSuiteOptions extends Omit<SuiteRunOptions, "run" | "probe" | "pods"> {
  /** Lets the pods share their nodes although the suite has timed runs, which are then marked as noisy. */
  readonly sharesNodes: boolean;
}

/**
 * Like `runSuite`, with the runs in pods. As with `--shard`, every pod runs the self-check and its share of `search`,
 * and the first also runs the rest. Rejects with `RunError` if the suite cannot run there, or no pod starts.
 */
export async function runSuiteInPods(options: PodSuiteOptions, runtime: FanOutRuntime): Promise<DecidedSuiteRun> {
  const { suite, shard, reportsDir, sharesNodes } = options;
  const share = shareOf(suite, shard);
  const inputs = inputsOf(share);
  const shards = share.entries.some(({ part }) => part === "search") ? runtime.parallel : 1;
  if (shards < runtime.parallel)
    options.progress.log("using one pod: only `search` is sharded, and the suite has none");
  const isExclusive = !sharesNodes && share.entries.some(isTimed);
  const opened = await openSuiteRun({ ...options, pods: { shards, isExclusive } });
  const parts = Array.from(
    { length: shards },
    (_, i) => new SuiteShard(options, opened, { index: i + 1, of: shards }, isExclusive),
  );
  let results: ShardResults;
  try {
    const work = (remote: RemoteShard, elapsedMs: () => number): Promise<void> =>
      (parts[remote.shard.index - 1] as SuiteShard).run(remote, elapsedMs);
    const budgetMs = suite.budgetMs + overrunMaxMs(share);
    results = await fanOut({ shards, isExclusive, budgetMs, inputs, work }, runtime, options);
  } finally {
    options.progress.end();
    releaseOwnership(join(reportsDir, opened.name));
  }
  const ran = parts.map((part) => part.result());
  const merged = {
    ...(ran[0] as (typeof ran)[number]),
    shard,
    tookMs: Math.max(...ran.map(({ tookMs }) => tookMs)),
    runs: mergedEntries(ran),
  };
  return await concludeSuiteRun(merged, options, results.expected, results.evidence);
}

function inputsOf({ entries, against }: Suite): PodInputs {
  const collector = new InputCollector();
  for (const entry of entries) {
    const { argument, plan, target, registry } = entry;
    if (argument !== "") collector.addPlan(argument, plan);
    const previous = against !== null && usesPrevious(entry) ? [against] : [];
    for (const text of [target, ...previous])
      collector.addTarget(text, registry, !forbidsDownload({ part: entry.part, target: text }));
  }
  return collector.inputs;
}

/** One pod's share of a suite run. The first shard's host is that of the whole suite run. */
class SuiteShard {
  readonly #options: PodSuiteOptions;
  readonly #shard: Shard;
  readonly #isExclusive: boolean;
  #opened: OpenSuiteRun;
  #runner: SuiteRunner | null = null;
  #isFinished = false;
  /** The result of the run whose folder is being fetched. */
  #arriving: Attempt | null = null;

  constructor(options: PodSuiteOptions, opened: OpenSuiteRun, shard: Shard, isExclusive: boolean) {
    this.#options = options;
    this.#shard = shard;
    this.#isExclusive = isExclusive;
    const attempts = opened.attempts.filter(({ pod }) => pod === shard.index);
    this.#opened = { ...opened, attempts, probes: shard.index === 1 ? opened.probes : [] };
  }

  async run(remote: RemoteShard, elapsedMs: () => number): Promise<void> {
    const { suite, reportsDir, interruption } = this.#options;
    const machine = await remote.ready();
    if (this.#shard.index === 1 && this.#opened.host === null) {
      addHost(join(reportsDir, this.#opened.name), machine);
      this.#opened = { ...this.#opened, host: machine };
    }
    const isLate = elapsedMs() >= suite.budgetMs;
    const isMeasuring = this.#isExclusive && this.#shard.index === 1;
    this.#runner = this.#newRunner({
      suite: { ...suite, budgetMs: suite.budgetMs - elapsedMs() },
      progress: remote.progress,
      run: (request) => this.#runOne(remote, request),
      ...(isMeasuring && { probe: () => this.#probe(remote) }),
      wasEvicted: () => !remote.isReady,
    });
    await this.#runner.run();
    if (interruption.by !== null) throw new ShardEnded();
    if (isLate) remote.lose("the budget was spent before its pod started");
    this.#isFinished = true;
  }

  result(): ReturnType<SuiteRunner["result"]> {
    const runner = this.#runner ?? this.#newRunner({ run: async () => null });
    // A second signal does not wait for downloads, but their findings count.
    if (this.#arriving !== null) runner.salvage(this.#arriving);
    return this.#isFinished ? runner.result() : runner.result("its shard was lost");
  }

  #newRunner(more: Pick<SuiteRunOptions, "run"> & Partial<SuiteRunOptions>): SuiteRunner {
    const shard = subShard(this.#options.shard, this.#shard);
    return new SuiteRunner({ ...this.#options, shard, ...more }, this.#opened);
  }

  async #runOne(remote: RemoteShard, request: RunRequest): Promise<Attempt | null> {
    const hadPod = remote.isReady;
    const machine = await remote.ready();
    // After a wait for a replacement pod, the run may no longer fit into the budget.
    if (!hadPod) return null;
    const isQuiet = this.#isExclusive && this.#isSameHost(machine);
    request.status("running");
    await remote.run(
      RUN_TASK,
      () => this.#inputOf(request),
      async (report) => {
        const measured = isQuiet ? report.attempt : asNoisy(report.attempt);
        const attempt = { ...measured, pod: this.#shard.index, folder: null };
        this.#arriving = attempt;
        if (report.folder !== null && keepsFolder(attempt))
          this.#arriving = { ...attempt, folder: await remote.fetchFolder(report.folder, request.folder) };
      },
    );
    const attempt = this.#arriving;
    this.#arriving = null;
    return attempt;
  }

  #inputOf({ job, seed, command, folder }: RunRequest): RunInput {
    const { suite, program } = this.#options;
    const { registry, ...entry } = suite.entries.find(
      ({ part, name, target }) => part === job.part && name === job.entry.name && target === job.entry.target,
    ) as Suite["entries"][number];
    const pluginArguments = [
      ...portablePlugins(registry).flatMap((file) => ["--plugin", file]),
      ...suite.pluginArguments.filter((word) => word === "--trust"),
    ];
    const args = argumentsOf(
      { ...job, entry: { ...job.entry, argument: portablePath(entry.argument) }, target: portableTarget(job.target) },
      {
        against: suite.against && portableTarget(suite.against),
        label: suite.label,
        proxy: suite.proxy,
        pluginArguments,
      },
      seed,
    );
    const ended = job.ended.slice(-EARLIER_RUNS_SENT);
    return {
      job: { ...job, entry, ended, superseded: [], previous: [] },
      seed,
      args,
      command,
      folder: portablePath(folder),
      program,
    };
  }

  async #probe(remote: RemoteShard): Promise<ProbeTimes> {
    let times: ProbeTimes = {};
    const take = (result: ProbeTimes): void => {
      times = result;
    };
    do if (!this.#isSameHost(await remote.ready())) return {};
    while (!(await remote.run(PROBE_TASK, () => null, take)));
    return times;
  }

  /** Baselines are kept for each kind of host, so a replacement pod on another kind must not add to them. */
  #isSameHost(machine: Hello["machine"]): boolean {
    const { host } = this.#opened;
    if (this.#shard.index !== 1 || host === null) return true;
    return hostKind(machine) === hostKind(host);
  }
}
