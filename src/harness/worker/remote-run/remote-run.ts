/**
 * The user's side of a run on Kubernetes. It creates the pods, and hands the plan to the load pod, which runs the plan
 * and the checks, so that the history has one clock.
 */

import { randomBytes } from "node:crypto";
import { rmdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { LaunchedTarget } from "../../model/plan.ts";
import { loadPlugins } from "../../plugins/load.ts";
import { BUILT_IN, type Registry } from "../../registry.ts";
import { afterRunning, repeatCommand } from "../../run/consent.ts";
import { RunError } from "../../run/error.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import { throwIfInterrupted } from "../../run/hooks.ts";
import { needsDiskHooks } from "../../run/launch/disk-hooks.ts";
import { refuseImpossible } from "../../run/launch/possible.ts";
import { runtimeOptionsOf } from "../../run/launch/prepare.ts";
import { requireProfiledPhase } from "../../run/observe/profiler.ts";
import type { RunOptions, RunResult } from "../../run/options.ts";
import { hashOfToken } from "../../runtimes/kubernetes/agent/protocol.ts";
import type { Permission } from "../../runtimes/kubernetes/api/permissions.ts";
import { LOAD_POD, layoutOf } from "../../runtimes/kubernetes/hosting/layout.ts";
import { buildsOf, findImageServers } from "../../runtimes/kubernetes/hosting/servers.ts";
import { RunNamespace } from "../../runtimes/kubernetes/namespace/run-namespace.ts";
import { kubernetesSettings } from "../../runtimes/kubernetes/settings.ts";
import { InputCollector, type PodInputs, portablePlugins } from "../inputs.ts";
import { deliver } from "../kubernetes.ts";
import { type Message, messageFile } from "../protocol.ts";
import { createPods } from "./create-pods.ts";
import { PLAN_TASK, podResources, type RunRequest } from "./plan-task.ts";
import { RemoteResults, type ResultsOptions } from "./results.ts";

export const RUN_PERMISSIONS: readonly Permission[] = [
  { group: "", resource: "pods", verbs: ["create"] },
  { group: "", resource: "services", verbs: ["create"] },
];

/** In base64, this many bytes still fit into one transfer to a pod. */
const PLUGINS_MAX_BYTES = 47 * 2 ** 20;
const KILL_TIMEOUT_MS = 3000;
/** How much longer than the start timeout a pod waits for its run: the time to check the image and send the plan. */
const HANDOVER_SECONDS = 300;

/** Owns the namespace. */
export class RemoteRun {
  readonly #options: RunOptions;
  readonly #target: LaunchedTarget;
  #namespace: RunNamespace | null = null;
  #folder = "";

  constructor(options: RunOptions, target: LaunchedTarget) {
    this.#options = options;
    this.#target = target;
  }

  /** Resolves and rejects as `runPlan` does. */
  async execute(): Promise<RunResult> {
    const { progress, interruption } = this.#options;
    const started = await this.#start().catch(async (error: unknown) => {
      progress.end();
      await this.#namespace?.close();
      if (this.#folder !== "") rmdirSync(this.#folder);
      throwIfInterrupted(interruption, "the load started");
      throw error;
    });
    const invocation = afterRunning(this.#options.plan, this.#options.invocation);
    return await new RemoteResults({ ...this.#options, ...started, invocation, folder: this.#folder }).collect();
  }

  /** Deletes the namespace, for a forced stop. If the API server is slow, that is left to the next run. */
  async kill(): Promise<void> {
    await Promise.race([this.#namespace?.close(), delay(KILL_TIMEOUT_MS, undefined, { ref: false })]);
  }

  async #start(): Promise<Pick<ResultsOptions, "namespace" | "run" | "pods">> {
    const options = this.#options;
    const { plan, registry, reportsDir, environment, progress, profile } = options;
    const { signal } = options.interruption;
    const log = (text: string): void => progress.log(text);
    // Everything that can be refused is refused before the cluster is contacted.
    checkReportsDir(reportsDir);
    refuseImpossible({ plan, registry, profile });
    if (profile === true) requireProfiledPhase(plan.phases);
    const wanted = runtimeOptionsOf({ ...options, target: this.#target, log, signal });
    const settings = kubernetesSettings(options.kubernetes ?? {}, environment);
    const context = { environment, log, signal, diskHooks: needsDiskHooks(wanted) };
    const servers = await findImageServers(wanted, settings.image, context);
    refuseImpossible({ plan, registry, found: buildsOf(wanted, servers) });
    const inputs = await inputsOf(registry);
    const { pods } = await layoutOf(servers, plan.members, wanted.spares ?? 0);

    const name = `${plan.name}-${plan.seed}`;
    const permissions = RUN_PERMISSIONS;
    const otherImages = pods.flatMap(({ images }) => images);
    const namespace = await RunNamespace.open({
      settings,
      run: name,
      otherImages,
      permissions,
      environment,
      log,
      signal,
    });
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
      inputs,
      plugins: portablePlugins(registry),
      command: repeatCommand(this.#folder, options),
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
    const message: Message = { type: "task", name: PLAN_TASK, input: request };
    await namespace.announce({ run, pod: LOAD_POD, image: settings.image }, signal);
    await deliver(namespace, LOAD_POD, messageFile(0), JSON.stringify(message), signal);
    return { namespace, run, pods: Object.keys(placements) };
  }
}

/** The registry's plugin files. Rejects with `RunError` if it has other plugins. */
async function inputsOf(registry: Registry): Promise<PodInputs> {
  const fromFiles = await loadPlugins(BUILT_IN, registry.pluginFiles);
  if (
    (["targets", "faults", "workloads", "checks"] as const).some((key) => fromFiles[key].length < registry[key].length)
  )
    throw new RunError("a plugin object cannot be sent to a pod: pass the path of its file", "usage");
  const collector = new InputCollector(PLUGINS_MAX_BYTES);
  collector.addPlugins(registry);
  return collector.inputs;
}
