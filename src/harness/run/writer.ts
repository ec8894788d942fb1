/** Writes a run's folder, apart from its history: the plan first, and the evidence, verdict and report at the end. */

import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { withKnownBugs } from "../diagnosis/known-bugs.ts";
import { withUnusedRepairs } from "../diagnosis/unused-repairs.ts";
import type { Invocation } from "../invocation.ts";
import type { RunEvent } from "../model/events.ts";
import { EXIT } from "../model/exit.ts";
import type { Plan } from "../model/plan.ts";
import type { Verdict } from "../model/verdict.ts";
import { planText } from "../plan/plan.ts";
import type { Registry } from "../registry.ts";
import { type LeaseEvidence, readLeaseEvidence } from "../report/run/lease-evidence.ts";
import { withholdStoredValues } from "../secrets/known.ts";
import { suppliesSecret } from "../secrets/private-run.ts";
import { writeProfiles } from "../stored/profiles/files.ts";
import { QuotedSecrets } from "../stored/quoted-secrets.ts";
import {
  RUN_FILES,
  writeAccount,
  writeAppRecords,
  writeEvents,
  writePlan,
  writePlanText,
  writeSamples,
  writeServer,
  writeVerdict,
} from "../stored/run-files.ts";
import { markFinished, markUnfinished, type UnfinishedRun } from "../stored/unfinished.ts";
import { afterRunning } from "./consent.ts";
import type { FinishedRecording } from "./layout.ts";
import type { RunOptions, RunResult } from "./options.ts";
import { writePack } from "./pack/file.ts";
import type { ProfiledLoad } from "./start.ts";
import { toWriteError } from "./write-error.ts";

type WriterOptions = Pick<RunOptions, "progress" | "invocation" | "noPage" | "noPageOfPass">;

export class RunWriter {
  readonly folder: string;
  readonly #options: WriterOptions;
  readonly #quotedSecrets = new QuotedSecrets();
  /** Null until it is written. */
  #plan: Plan | null = null;
  /** Appends an event to the file that survives if faultline is killed. Null before the load and after the verdict. */
  #appendEvent: ((event: RunEvent) => void) | null = null;

  constructor(folder: string, options: WriterOptions) {
    this.folder = folder;
    this.#options = options;
  }

  /** For the commands on the run's pages. */
  get invocation(): Invocation {
    assert(this.#plan !== null, "a run's plan is written first");
    return afterRunning(this.#plan, this.#options.invocation);
  }

  /** Throws system errors. */
  writePlan(plan: Plan, registry: Registry): void {
    this.#plan = plan;
    writePlan(this.folder, plan, suppliesSecret(plan));
    if (!plan.isOfTest) writePlanText(this.folder, planText(plan, registry));
  }

  /** Stores the secrets that `output` quotes, so that a report which another process writes can redact them. */
  noteSecretsIn(output: unknown): void {
    this.#quotedSecrets.addOutput(this.folder, output);
  }

  /** From now until the verdict, `storeEvent` keeps the events for the report of a killed run. */
  markUnfinished(unfinished: UnfinishedRun): void {
    this.noteSecretsIn(unfinished);
    this.#appendEvent = markUnfinished(this.folder, unfinished);
  }

  storeEvent(event: RunEvent): void {
    if (this.#appendEvent === null) return;
    this.noteSecretsIn(event);
    this.#appendEvent(event);
  }

  /** Stores the evidence, the verdict with any known bugs, and the report. Rejects with what `toWriteError` returns. */
  async conclude(finished: FinishedRecording, load: ProfiledLoad, events: readonly RunEvent[]): Promise<RunResult> {
    const { folder } = this;
    const { progress, noPage = false, noPageOfPass = false } = this.#options;
    const { samples, account, records } = finished;
    let verdict: Verdict | null = null;
    try {
      // Defer write errors until the verdict, which is computed from memory, can be reported with them.
      const writeErrors = [...finished.writeErrors];
      this.#quotedSecrets.addAppRecords(folder, load.appRecords);
      this.noteSecretsIn([load.driver.recorder.lists().custom, events, samples]);
      try {
        writeEvents(folder, events);
        if (account !== undefined) writeAccount(folder, account);
        writeAppRecords(folder, load.appRecords);
        writeSamples(folder, samples);
        writeServer(folder, load.server);
        writeProfiles(folder, load.profiles);
      } catch (error) {
        writeErrors.push(error);
      }
      verdict = finished.check();
      withholdStoredValues(this.#plan as Plan, load.appRecords, verdict);
      progress.end();
      if (writeErrors.length > 0) throw writeErrors[0];
      await this.#quotedSecrets.finish(folder, verdict);
      writeVerdict(folder, verdict);
      this.#appendEvent = null;
      markFinished(folder);
      // The diagnosis needs the members' logs, which `logOf` hides until the run is finished.
      const checked = verdict;
      verdict = await withUnusedRepairs(folder, await withKnownBugs(folder, checked));
      if (verdict !== checked) {
        this.noteSecretsIn([verdict.knownBugs, verdict.unusedRepairs]);
        writeVerdict(folder, verdict);
      }
      const leases = await readLeaseEvidence(folder, records);
      const needsReport = !noPage && (verdict.exitCode !== EXIT.pass || !noPageOfPass);
      const reportPath = needsReport ? await this.#writeReport(leases) : join(folder, RUN_FILES.report);
      return { samples, server: load.server, verdict, leases, reportPath };
    } catch (error) {
      throw toWriteError(error, folder, verdict);
    }
  }

  async #writeReport(leases: LeaseEvidence | null): Promise<string> {
    const { writeRunReport } = await import("./report.ts");
    const path = await writeRunReport(this.folder, this.invocation, leases);
    if (!this.#plan?.isOfTest) await writePack(this.folder, (text) => this.#options.progress.log(text));
    return path;
  }
}
