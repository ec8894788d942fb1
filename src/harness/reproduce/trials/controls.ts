/**
 * Control runs for failures of an application's `verify`. That command was written for the user's plan, and may fail on
 * a generated one although the application is correct, for example because another load has slowed it down.
 */
import { APP_VERIFY } from "../../apps/checks/verify.ts";
import { isLogged } from "../../model/failure.ts";
import { isFailure, sourceName } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { waive } from "../../policy/waivers.ts";
import type { TrialProblem } from "./problems.ts";
import type { TrialRecord } from "./trial.ts";

type ControlResult = "passed" | "failed" | "undecided";

/** The number of results that are remembered. Many candidates of `shrink` differ only in their faults. */
const RESULTS_MAX = 200;

export function hasVerify({ apps = [] }: Plan): boolean {
  return apps.some(({ verify }) => verify !== undefined);
}

export function isOfVerify(found: TrialProblem): boolean {
  return "check" in found && found.check === APP_VERIFY.name;
}

export class Controls {
  readonly #run: (control: Plan) => Promise<TrialRecord>;
  /** By the control's JSON without its seed. */
  readonly #results = new Map<string, Promise<ControlResult>>();
  readonly #crashed: TrialRecord[] = [];

  constructor(run: (control: Plan) => Promise<TrialRecord>) {
    this.#run = run;
  }

  /** How `verify`, which has failed on this plan, ends without the faults. */
  async #resultOf(plan: Plan): Promise<ControlResult> {
    if (plan.faults.length === 0) return "failed";
    // Thresholds may name the faults.
    const control = { ...plan, description: "", faults: [], thresholds: [], checks: [APP_VERIFY.name] };
    const key = JSON.stringify({ ...control, seed: 0 });
    const pending = this.#results.get(key) ?? this.#runControl(control);
    if (this.#results.size >= RESULTS_MAX) this.#results.clear();
    this.#results.set(key, pending);
    const result = await pending;
    if (result === "undecided") this.#results.delete(key);
    return result;
  }

  /**
   * Makes a run's failure of `verify` inconclusive unless its control passes. If the run's plan derives from an
   * `original` that has failed, and that needs no fault to do so, the failure stands. Rejects as `run` does.
   */
  async confirm(record: TrialRecord, original?: Plan): Promise<TrialRecord> {
    const { plan, failures } = record;
    if (!failures.some(isOfVerify)) return record;
    if (original !== undefined && (await this.#resultOf(original)) === "failed") return record;
    if ((await this.#resultOf(plan)) === "passed") return record;
    return withVerifyWaived(record);
  }

  /** Returns the control runs in which a member has crashed since the last call. */
  takeCrashed(): readonly TrialRecord[] {
    return this.#crashed.splice(0);
  }

  async #runControl(control: Plan): Promise<ControlResult> {
    const record = await this.#run(control);
    const { failures } = record;
    const crashes = failures.filter(({ kind }) => kind === "crash");
    if (crashes.length === 0) return resultIn(record);
    this.#crashed.push(failures.some(isOfVerify) ? withVerifyWaived(record) : record);
    // A crash was a fault, so this run does not tell how `verify` ends without one.
    return crashes.every(isLogged) ? resultIn(record) : "undecided";
  }
}

function withVerifyWaived(record: TrialRecord): TrialRecord {
  const { failures, doubts } = record;
  const summary = "`verify` failed, but the same plan did not pass without faults either";
  const evidence = record.evidence.map((piece) =>
    piece.kind === "violation" && sourceName(piece, "check") === APP_VERIFY.name
      ? waive("failed-control", { ...piece, summary, details: [piece.summary] })
      : piece,
  );
  return {
    ...record,
    status: evidence.some(({ kind }) => isFailure(kind)) ? "FAIL" : "INCONCLUSIVE",
    failures: failures.filter((failure) => !isOfVerify(failure)),
    doubts: [...doubts, { kind: "inconclusive", cause: "undecided", check: APP_VERIFY.name }],
    evidence,
  };
}

function resultIn({ folder, failures, doubts, idle }: TrialRecord): ControlResult {
  if (failures.some(isOfVerify)) return "failed";
  return folder === "" || idle.includes(APP_VERIFY.name) || doubts.some(isOfVerify) ? "undecided" : "passed";
}
