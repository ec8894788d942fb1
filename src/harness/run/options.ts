/** What a run takes and returns, whether it executes here or in a pod. */

import type { Invocation } from "../invocation.ts";
import type { RunEvent } from "../model/events.ts";
import type { KubernetesOptions } from "../model/kubernetes.ts";
import type { Plan } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import type { ServerSamples } from "../model/server.ts";
import type { Verdict } from "../model/verdict.ts";
import type { Registry } from "../registry.ts";
import type { LiveRun } from "../report/prometheus.ts";
import type { LeaseEvidence } from "../report/run/lease-evidence.ts";
import type { LoadLimits } from "./external/precautions.ts";
import type { Interruption, Progress } from "./hooks.ts";
import type { Access } from "./launch/launch.ts";
import type { Runtime, RuntimeOptions } from "./launch/model.ts";
import type { LoadContext, Session } from "./observe/load.ts";

export interface RunOptions extends LoadLimits {
  readonly plan: Plan;
  /** The registry that the plan was parsed with. */
  readonly registry: Registry;
  /** See `LoadedPlan`. */
  readonly hasDefaultChecks?: boolean | undefined;
  /** TLS settings and credentials for an external cluster. */
  readonly access?: Access;
  /** For the commands in the run's report. Default: `BY_NAME`. */
  readonly invocation?: Invocation | undefined;
  /** Returns the command line that repeats the run in `folder`. Default: `run` of that folder. */
  readonly command?: ((folder: string, invocation: Invocation) => string) | undefined;
  /** The user's name for the build, recorded with it. */
  readonly label?: string | undefined;
  readonly reportsDir: string;
  readonly port?: RuntimeOptions["port"];
  /** Whether to keep the members' data directories after a pass. */
  readonly keep: boolean;
  /** Whether to keep the members' CPU profiles. Default: false. */
  readonly profile?: boolean | undefined;
  /**
   * Skip the HTML report if the run passes. Writing it takes as long as everything else after the load. Default: false.
   */
  readonly noPageOfPass?: boolean;
  /** Skip the HTML report whatever the outcome; `writeRunReport` can write it later. Default: false. */
  readonly noPage?: boolean;
  /**
   * For a run that only asks whether the plan fails. The disk's latency is not measured, the recovery probe is brief,
   * and the run ends without settling at the first event that `endsAt`.
   */
  readonly trial?: { readonly endsAt: (event: RunEvent) => boolean };
  /** Whether to write the metrics and time series as CSV files too. Default: false. */
  readonly csv?: boolean | undefined;
  /** Called before the first request, with a view of the load that stays current. Not called for a run in pods. */
  readonly onLoad?: ((run: LiveRun) => void) | undefined;
  /** Receives what the applications print, in chunks. */
  readonly onAppOutput?: (bytes: Buffer) => void;
  /** Takes the place of the plan's one phase and its faults. The run goes on when this resolves. */
  readonly session?: (session: Session & { readonly folder: string }) => Promise<void>;
  readonly onEvent?: LoadContext["onEvent"];
  readonly recordsSnapshots?: LoadContext["recordsSnapshots"];
  /** Where a plan with the runtime "kubernetes" runs. Default: what the environment names. */
  readonly kubernetes?: KubernetesOptions | undefined;
  /** Given in the load pod of such a run: the folder that the user's side has named, and the pods that it has made. */
  readonly inPod?: { readonly run: string; readonly findRuntime: (options: RuntimeOptions) => Promise<Runtime> };
  readonly environment: NodeJS.ProcessEnv;
  readonly progress: Progress;
  readonly interruption: Interruption;
}

export interface RunResult {
  readonly samples: Samples;
  readonly server: ServerSamples;
  readonly verdict: Verdict;
  /** Evidence of prematurely expired leases, or null if there were none. */
  readonly leases: LeaseEvidence | null;
  readonly reportPath: string;
}
