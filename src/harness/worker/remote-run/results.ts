/**
 * The user's side of a run that the load pod has begun: it relays the progress, fetches the run folder, and disposes of
 * the namespace. `run` and `fetch` both end this way.
 */

import { readdirSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { EXIT } from "../../model/exit.ts";
import { readLeaseEvidence } from "../../report/run/lease-evidence.ts";
import { RunError } from "../../run/error.ts";
import type { RunOptions, RunResult } from "../../run/options.ts";
import { writePack } from "../../run/pack/file.ts";
import { toWriteError } from "../../run/write-error.ts";
import type { Pod } from "../../runtimes/kubernetes/api/objects.ts";
import { KubernetesError, PodGoneError } from "../../runtimes/kubernetes/error.ts";
import { LOAD_POD } from "../../runtimes/kubernetes/hosting/layout.ts";
import type { RunNamespace } from "../../runtimes/kubernetes/namespace/run-namespace.ts";
import { fetchCommand } from "../../runtimes/kubernetes/namespace/sweep.ts";
import { fetchFolder } from "../../runtimes/kubernetes/pods/files.ts";
import { followLog } from "../../runtimes/kubernetes/pods/log.ts";
import { whyLost } from "../../runtimes/kubernetes/pods/status.ts";
import { RUN_FILES, readSamples, readServer, readVerdict } from "../../stored/run-files.ts";
import { deliver } from "../kubernetes.ts";
import { type Message, messageFile, parseRecordLine, WORK_FOLDER, type WorkerRecord } from "../protocol.ts";
import { type Finished, POD_REPORTS, RESULTS_KEPT_HOURS } from "./plan-task.ts";

const WATCH_INTERVAL_MS = 2000;
const POD_REPORTS_DIR = `${WORK_FOLDER}/${POD_REPORTS}`;

export interface ResultsOptions
  extends Pick<RunOptions, "progress" | "invocation" | "interruption" | "noPage" | "noPageOfPass"> {
  readonly namespace: RunNamespace;
  /** The run folder's name in the load pod. */
  readonly run: string;
  /** The empty local run folder. It is removed if nothing arrives. */
  readonly folder: string;
  /** The pods whose loss is reported. */
  readonly pods: readonly string[];
}

export class RemoteResults {
  readonly #options: ResultsOptions;

  constructor(options: ResultsOptions) {
    this.#options = options;
  }

  /**
   * Resolves and rejects as `runPlan` does. The namespace is deleted once the results are fetched or lost. Otherwise it
   * is left, and the error has the command that fetches them.
   */
  async collect(): Promise<RunResult> {
    const { namespace, run, folder, progress } = this.#options;
    let finished: Finished | null = null;
    try {
      finished = await this.#follow();
      progress.log("fetching the run folder");
      await fetchFolder(namespace, LOAD_POD, `${POD_REPORTS_DIR}/${run}`, folder);
    } catch (error) {
      const isKept = !(error instanceof PodGoneError) && !namespace.closed.aborted;
      if (isKept) namespace.leave();
      if (readdirSync(folder).length === 0) rmdirSync(folder);
      throw error instanceof KubernetesError ? this.#notFetched(error, finished, isKept) : error;
    } finally {
      progress.end();
      await namespace.close();
    }
    if ("error" in finished) throw new RunError(this.#withLocalPaths(finished.error.message), finished.error.kind);
    return await this.#readResult();
  }

  /** Relays progress and interrupts until the load pod has finished. Rejects with `KubernetesError`. */
  async #follow(): Promise<Finished> {
    const { namespace, pods: names, progress, interruption } = this.#options;
    const over = new AbortController();
    const passOn = (): void => {
      const stop: Message = { type: "stop", signal: interruption.by ?? "SIGINT" };
      deliver(namespace, LOAD_POD, messageFile(1), JSON.stringify(stop), over.signal).catch((error: Error) => {
        if (!over.signal.aborted) progress.log(`the run cannot be told to stop: ${error.message}`);
      });
    };
    if (interruption.signal.aborted) passOn();
    interruption.signal.addEventListener("abort", passOn, { signal: over.signal });
    const reported = new Set<string>();
    /** The load pod only sees that a pod is gone; Kubernetes knows why. */
    const reportLosses = async (signal?: AbortSignal): Promise<void> => {
      const pods = await namespace.list<Pod>("pods", signal);
      for (const name of names) {
        const pod = pods.find(({ metadata }) => metadata.name === name);
        const lost = whyLost(name, pod);
        if (lost === null || reported.has(name)) continue;
        if (name === LOAD_POD) throw new PodGoneError(`${lost}; the run's results are lost with it`);
        reported.add(name);
        progress.log(lost);
      }
    };
    const watch = async (): Promise<void> => {
      while (await delay(WATCH_INTERVAL_MS, true, { signal: over.signal }).catch(() => false))
        await reportLosses(over.signal);
    };
    let finished: Finished | null = null;
    const onLine = (line: string): void => {
      // Other output, such as a plugin's or Node's last error, counts as a line of progress.
      const record: WorkerRecord = parseRecordLine(line)?.record ?? { type: "log", text: line };
      if (record.type === "result") {
        finished ??= record.result as Finished;
        over.abort();
      } else if (record.type === "log" || record.type === "status") {
        if (record.atNs !== undefined) progress.setClock?.(record.atNs);
        if (record.text === null) progress.end();
        else progress[record.type](this.#withLocalPaths(record.text));
      }
    };
    await Promise.race([followLog(namespace, LOAD_POD, onLine, over.signal), watch()])
      .catch((error: unknown) => {
        if (finished === null) throw error;
      })
      .finally(() => over.abort());
    await reportLosses().catch((error: unknown) => {
      if (finished === null) throw error;
    });
    if (finished === null) throw new PodGoneError(`pod ${LOAD_POD} ended without a result`);
    return finished;
  }

  /** A violation keeps its exit code without its folder, and so does an error of the run itself. */
  #notFetched({ message }: KubernetesError, finished: Finished | null, isKept: boolean): RunError {
    const { namespace, interruption } = this.#options;
    const command = fetchCommand(namespace.api, namespace.name);
    const advice = isKept
      ? `; the results stay in the cluster for ${RESULTS_KEPT_HOURS} h after the run's end: ${command}`
      : "";
    if (finished === null) return new RunError(message + advice, interruption.by ?? "environment");
    if ("error" in finished) return new RunError(`${finished.error.message}; ${message}${advice}`, finished.error.kind);
    return new RunError(
      `${message}; verdict: ${finished.verdict}${advice}`,
      finished.isViolation ? "safety" : "environment",
    );
  }

  #withLocalPaths(text: string): string {
    const { run, folder } = this.#options;
    return text.replaceAll(`${POD_REPORTS_DIR}/${run}`, () => folder);
  }

  async #readResult(): Promise<RunResult> {
    const { folder, noPage = false, noPageOfPass = false } = this.#options;
    const verdict = readVerdict(folder);
    try {
      const leases = await readLeaseEvidence(folder);
      if (!noPage && (verdict.exitCode !== EXIT.pass || !noPageOfPass)) {
        await (await import("../../run/report.ts")).writeRunReport(folder, this.#options.invocation, leases);
        await writePack(folder, (text) => this.#options.progress.log(text));
      }
      const server = readServer(folder) as RunResult["server"];
      return { samples: readSamples(folder), server, verdict, leases, reportPath: join(folder, RUN_FILES.report) };
    } catch (error) {
      throw toWriteError(error, folder, verdict);
    }
  }
}
