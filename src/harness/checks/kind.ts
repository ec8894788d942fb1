/** The interface that every check implements, built in or from a plugin. */

import type { App } from "../apps/model/app.ts";
import type { AppRecord } from "../apps/model/checks.ts";
import type { RunHistory } from "../history/run-history.ts";
import type { RunEvent } from "../model/events.ts";
import type { HostStall } from "../model/samples.ts";
import type { CheckResult, Finding } from "../model/verdict.ts";
import type { CheckSpec } from "../plan/checks.ts";
import type { Analysis } from "./analysis.ts";
import type { Budget } from "./budget.ts";
import type { Epoch } from "./epochs/epoch.ts";
import type { ModelCheck } from "./replay/anomaly.ts";
import type { Fork } from "./restore/fork.ts";

/** A check of one guarantee against a run's history. */
export interface CheckKind extends CheckSpec {
  /** The check's heading in the report. */
  readonly label: string;
  /** What a violation is charged to. Default: the store. */
  readonly subject?: "application";
  /** The reason to show when there was nothing to check: "No write was acknowledged". */
  readonly whenEmpty?: string;
  /** The rules that `CheckResult.rules` can name. If absent, the check is a single rule. */
  readonly rules?: readonly string[];
  /** The check needs the run's events, so it is left out when a history file is checked alone. */
  readonly needsEvents?: true;
  /** The check needs every key read through every member after the load, which is slow with many keys. */
  readonly needsFinalReads?: true;
  /** @internal The check can be given a history one segment at a time, with `CheckOptions.epoch`. */
  readonly checksEpochs?: true;
  /** Checks the history; it must be synchronous and deterministic. If it throws, the check is inconclusive. */
  check(history: RunHistory, options: CheckOptions): CheckResult | CheckReport;
  /**
   * Queries the members once all faults have healed and they have converged. The result becomes an `observed` event.
   */
  observe?(members: ObservedMembers): Promise<Observation>;
}

/** @internal A built-in check that the reference model decides. */
export type ModelCheckKind = CheckKind & { readonly name: ModelCheck };

/** The short form of a check's result: FAIL with any finding, otherwise PASS, or INCONCLUSIVE if `checked` is 0. */
export interface CheckReport {
  /** The number of operations or entries that were checked. */
  readonly checked: number;
  readonly findings: readonly (Pick<Finding, "text"> & Partial<Finding>)[];
  /** A one-sentence summary. Default: the number of items checked and of findings. */
  readonly summary?: string;
}

/** The queries that `observe` can send to the members. The result is null for a member that does not respond. */
interface ObservedMembers {
  revisions(): Promise<Readonly<Record<string, number | null>>>;
  servesUnauthenticated(): Promise<Readonly<Record<string, boolean | null>>>;
  /** If `only` is given, the other members are not asked. */
  hashes(revision: number, only?: readonly string[]): Promise<Readonly<Record<string, string | null>>>;
}

/** Each member's response, and one sentence for the report. */
type Observation = Pick<Extract<RunEvent, { kind: "observed" }>, "members" | "text" | "isConstant">;

/** @internal */
export interface AppEvidence {
  readonly planned: readonly App[];
  readonly records: readonly AppRecord[];
  readonly hostStalls: readonly HostStall[];
}

/** @internal */
export interface RestoreEvidence {
  readonly fork: Fork;
  readonly analysisBefore: () => Analysis;
  /** Compares another history with the reference model, for all of the model's checks. */
  readonly analyse: (history: RunHistory) => Analysis;
}

interface CheckOptions {
  /** @internal Set if the history is one segment of a longer one. */
  readonly epoch?: Epoch | undefined;
  /** Limits the steps and time of a linearization search. */
  readonly budget: Budget;
  /** The number of leases that the plan holds. */
  readonly leases: number;
  /** @internal The evidence about the plan's applications. */
  readonly apps?: AppEvidence | undefined;
  /** @internal Absent unless the cluster was restored. */
  readonly restore?: RestoreEvidence | undefined;
  /** @internal The comparison of the history with the reference model. It is made once, on the first call. */
  readonly analysis: () => Analysis;
}
