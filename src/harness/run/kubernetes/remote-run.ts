/**
 * The user's side of a run on Kubernetes. It creates the pods, hands the plan to the load pod, relays its progress, and
 * fetches the run folder. The load pod runs the plan and the checks, so that the history has one clock.
 */
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, rmdirSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { hashOfToken } from "../../cluster/kubernetes/agent/protocol.ts";
import type { Pod } from "../../cluster/kubernetes/api/objects.ts";
import type { Permission } from "../../cluster/kubernetes/api/permissions.ts";
import { KubernetesError } from "../../cluster/kubernetes/error.ts";
import { LOAD_POD, layoutOf } from "../../cluster/kubernetes/hosting/layout.ts";
import { buildsOf, findImageServers } from "../../cluster/kubernetes/hosting/servers.ts";
import { RunNamespace } from "../../cluster/kubernetes/namespace/run-namespace.ts";
import { fetchFolder, sendFiles } from "../../cluster/kubernetes/pods/files.ts";
import { followLog } from "../../cluster/kubernetes/pods/log.ts";
import { whyLost } from "../../cluster/kubernetes/pods/status.ts";
import { kubernetesSettings } from "../../cluster/kubernetes/settings.ts";
import { RUN_FILES, readSamples, readServer, readVerdict } from "../../history/run-files.ts";
import { EXIT } from "../../model/exit.ts";
import type { LaunchedTarget } from "../../model/plan.ts";
import { filesOfPlugin } from "../../plugins/files.ts";
import { loadPlugins } from "../../plugins/load.ts";
import { BUILT_IN, type Registry } from "../../registry.ts";
import { readLeaseEvidence } from "../../report/lease-evidence.ts";
import { RunError } from "../error.ts";
import { refuseBuilds } from "../extra-targets.ts";
import { checkReportsDir, makeRunFolder } from "../folder.ts";
import { runtimeOptionsOf } from "../plan-runtime.ts";
import { requireProfiledPhase } from "../profiler.ts";
import { refuseOutsideProfile } from "../requirements.ts";
import type { RunOptions, RunResult } from "../run.ts";
import { isEnvironmentError } from "../runtime.ts";
import { toWriteError } from "../write-error.ts";
import { createPods } from "./create-pods.ts";
import {
  type Finished,
  PLUGIN_DIR,
  POD_REPORTS_DIR,
  parseMessage,
  podResources,
  REQUEST_FILE,
  type RunRequest,
  STOP_FILE,
  WORK_DIR,
} from "./messages.ts";

export const RUN_PERMISSIONS: readonly Permission[] = [
  { group: "", resource: "pods", verbs: ["create"] },
  { group: "", resource: "services", verbs: ["create"] },
];

const WATCH_INTERVAL_MS = 2000;
const KILL_TIMEOUT_MS = 3000;
/** How much longer than the start timeout a pod waits for its run: the time to check the image and send the plan. */
const HANDOVER_SECONDS = 300;

/** Owns the namespace. */
export class RemoteRun {
  readonly #options: RunOptions;
  readonly #target: LaunchedTarget;
  #namespace: RunNamespace | null = null;
  #folder = "";
  /** Whether the load pod may have begun. From then on, an interrupt is passed on to it. */
  #isHandedOver = false;

  constructor(options: RunOptions, target: LaunchedTarget) {
    this.#options = options;
    this.#target = target;
  }

  /** Resolves and rejects as `runPlan` does. */
  async execute(): Promise<RunResult> {
    const { progress, interruption } = this.#options;
    try {
      const { namespace, request } = await this.#start();
      await this.#collect(namespace, request, await this.#follow(namespace, request));
    } catch (error) {
      if (this.#folder !== "" && readdirSync(this.#folder).length === 0) rmdirSync(this.#folder);
      const { by } = interruption;
      if (by !== null && !this.#isHandedOver) throw new RunError("interrupted before the load started", by);
      const isEnvironment = isEnvironmentError(error) || error instanceof KubernetesError;
      throw isEnvironment ? new RunError((error as Error).message, by ?? "environment") : error;
    } finally {
      progress.end();
      await this.#namespace?.close();
    }
    return await this.#readResult();
  }

  /** Deletes the namespace, for a forced stop. If the API server is slow, that is left to the next run. */
  async kill(): Promise<void> {
    await Promise.race([this.#namespace?.close(), delay(KILL_TIMEOUT_MS, undefined, { ref: false })]);
  }

  async #start(): Promise<{ readonly namespace: RunNamespace; readonly request: RunRequest }> {
    const options = this.#options;
    const { plan, registry, reportsDir, environment, progress, profile } = options;
    const { signal } = options.interruption;
    const log = (text: string): void => progress.log(text);
    // Everything that can be refused is refused before the cluster is contacted.
    checkReportsDir(reportsDir);
    refuseOutsideProfile(plan, registry);
    if (profile === true) requireProfiledPhase(plan.phases);
    const wanted = runtimeOptionsOf({ ...options, target: this.#target, log, signal });
    const settings = kubernetesSettings(options.kubernetes ?? {}, environment);
    const context = { environment, log, signal, diskHooks: wanted.disks?.injectable === true };
    const servers = await findImageServers(wanted, settings.image, context);
    refuseBuilds(plan, registry, buildsOf(wanted, servers));
    const plugins = await pluginFiles(registry);
    const { pods } = await layoutOf(servers, plan.members, wanted.spares ?? 0);

    const name = `${plan.name}-${plan.seed}`;
    const permissions = RUN_PERMISSIONS;
    const namespace = await RunNamespace.open({ settings, run: name, permissions, environment, log, signal });
    this.#namespace = namespace;
    log(`starting ${pods.length + 2} pods in the namespace ${namespace.name} of context ${settings.context}`);
    const token = randomBytes(32).toString("hex");
    const waitSeconds = Math.ceil(settings.startTimeoutMs / 1000) + HANDOVER_SECONDS;
    const manifests = { settings, pods, resources: podResources(wanted), tokenHash: hashOfToken(token), waitSeconds };
    const placements = await createPods(namespace, manifests, signal);
    log(
      `pods on nodes: ${Object.entries(placements)
        .map(([pod, { node }]) => `${pod} on ${node}`)
        .join(", ")}`,
    );

    signal.throwIfAborted();
    const run = makeRunFolder(reportsDir, name, new Date());
    this.#folder = join(reportsDir, run);
    const request: RunRequest = {
      run,
      plan,
      plugins: registry.pluginFiles.map((path) => `${WORK_DIR}/${PLUGIN_DIR}${path}`),
      command: options.command(this.#folder),
      label: options.label,
      keep: options.keep,
      profile,
      recordsSnapshots: options.recordsSnapshots,
      servers,
      placements,
      token,
      image: settings.image,
      kubernetesVersion: namespace.version,
    };
    const files = new Map<string, string | Buffer>([...plugins, [REQUEST_FILE, JSON.stringify(request)]]);
    await sendFiles(namespace, LOAD_POD, WORK_DIR, files, signal);
    this.#isHandedOver = true;
    return { namespace, request };
  }

  /** Relays progress and interrupts until the load pod has finished. Rejects with `KubernetesError` if it is lost. */
  async #follow(namespace: RunNamespace, { placements }: RunRequest): Promise<Finished> {
    const { progress, interruption } = this.#options;
    const over = new AbortController();
    const passOn = (): void => {
      const files = new Map([[STOP_FILE, interruption.by ?? "SIGINT"]]);
      sendFiles(namespace, LOAD_POD, WORK_DIR, files, over.signal).catch((error: Error) => {
        if (!over.signal.aborted) progress.log(`the run cannot be told to stop: ${error.message}`);
      });
    };
    if (interruption.signal.aborted) passOn();
    interruption.signal.addEventListener("abort", passOn, { signal: over.signal });
    const reported = new Set<string>();
    /** The load pod only sees that a pod is gone; Kubernetes knows why. */
    const reportLosses = async (): Promise<void> => {
      const pods = await namespace.list<Pod>("pods");
      for (const name of Object.keys(placements)) {
        const pod = pods.find(({ metadata }) => metadata.name === name);
        const lost = whyLost(name, pod);
        if (lost === null || reported.has(name)) continue;
        if (name === LOAD_POD) throw new KubernetesError(`${lost}; the run's results are lost with it`);
        reported.add(name);
        progress.log(lost);
      }
    };
    const watch = async (): Promise<void> => {
      while (await delay(WATCH_INTERVAL_MS, true, { signal: over.signal }).catch(() => false)) await reportLosses();
    };
    let finished: Finished | null = null;
    const onLine = (line: string): void => {
      const message = parseMessage(line);
      if (message.kind === "finished") {
        finished ??= message;
        over.abort();
      } else if (message.kind === "end") progress.end();
      else progress[message.kind](this.#withLocalPaths(message.text));
    };
    await Promise.race([followLog(namespace, LOAD_POD, onLine, over.signal), watch()]).finally(() => over.abort());
    await reportLosses().catch((error: unknown) => {
      if (finished === null) throw error;
    });
    if (finished === null) throw new KubernetesError(`pod ${LOAD_POD} ended without a result`);
    return finished;
  }

  /** Fetches the run folder, also that of a run without a verdict. A violation keeps its exit code if that fails. */
  async #collect(namespace: RunNamespace, { run }: RunRequest, finished: Finished): Promise<void> {
    const { progress } = this.#options;
    progress.log("fetching the run folder");
    await fetchFolder(namespace, LOAD_POD, `${POD_REPORTS_DIR}/${run}`, this.#folder).catch(({ message }: Error) => {
      if ("error" in finished) return progress.log(message);
      throw new RunError(`${message}; verdict: ${finished.verdict}`, finished.isViolation ? "safety" : "environment");
    });
    if ("error" in finished) throw new RunError(this.#withLocalPaths(finished.error.message), finished.error.kind);
  }

  #withLocalPaths(text: string): string {
    return text.replaceAll(`${POD_REPORTS_DIR}/${basename(this.#folder)}`, () => this.#folder);
  }

  async #readResult(): Promise<RunResult> {
    const { noPage = false, noPageOfPass = false } = this.#options;
    const folder = this.#folder;
    const verdict = readVerdict(folder);
    try {
      const leases = await readLeaseEvidence(folder);
      if (!noPage && (verdict.exitCode !== EXIT.pass || !noPageOfPass))
        await (await import("../../report/write.ts")).writeReport(folder, leases);
      const server = readServer(folder) as RunResult["server"];
      return { samples: readSamples(folder), server, verdict, leases, reportPath: join(folder, RUN_FILES.report) };
    } catch (error) {
      throw toWriteError(error, folder, verdict);
    }
  }
}

/** The registry's plugin files, by their paths in the load pod. Rejects with `RunError` if it has other plugins. */
async function pluginFiles(registry: Registry): Promise<ReadonlyMap<string, string | Buffer>> {
  const fromFiles = await loadPlugins(BUILT_IN, registry.pluginFiles);
  if (
    (["targets", "faults", "workloads", "checks"] as const).some((key) => fromFiles[key].length < registry[key].length)
  )
    throw new RunError("a plugin object cannot be sent to a pod: pass the path of its file", "usage");
  const files = new Map<string, string | Buffer>();
  for (const { path, text } of registry.pluginFiles.flatMap((file) => [...filesOfPlugin(file)]))
    if (text === undefined || !files.has(PLUGIN_DIR + path)) files.set(PLUGIN_DIR + path, text ?? readFileSync(path));
  return files;
}
