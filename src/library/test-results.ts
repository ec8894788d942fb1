/** Keeps the results of a cluster's tests in step with their runner, which may change its word after the hook. */

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type EndedTest, testResultText } from "../harness/model/tests.ts";
import { RUN_FILES } from "../harness/stored/run-files.ts";
import type { HeldCluster } from "./hold.ts";
import { endedTest, isUnderWay, runnersTest, type TestResult } from "./test-events.ts";

export class TestResults {
  readonly #held: HeldCluster;
  readonly #hasReport: boolean;
  /** The latest result of each test that is a runner's own object, and so the same in every attempt. */
  readonly #ofRunner = new Map<TestResult, EndedTest | null>();
  #rejection: unknown;

  constructor(held: HeldCluster, hasReport: boolean) {
    this.#held = held;
    this.#hasReport = hasReport;
  }

  /** Throws `PlanError`. */
  record(result: TestResult): void {
    const test = runnersTest(result);
    const earlier = (test && this.#ofRunner.get(test)) ?? null;
    const atNs = Math.max(0, this.#held.session.journal.nowNs());
    const ended = endedTest(result, atNs, this.#rejection);
    if (earlier?.error !== undefined && ended !== null && ended.error === undefined)
      this.#held.record({ atNs: earlier.atNs, kind: "test-event", text: `Retried: ${testResultText(earlier)}` });
    this.#replace(test, earlier, ended);
    if (ended === null || ended.error !== undefined) return;
    // `node:test` counts a failed subtest or a later hook only after this hook, right after it has aborted the signal.
    const recordLateFailure = (): void => {
      const final = endedTest(result, ended.atNs, this.#rejection);
      if (final?.error !== undefined) this.#replace(test, (test && this.#ofRunner.get(test)) ?? ended, final);
    };
    const { signal } = result as { readonly signal?: AbortSignal | undefined };
    signal?.addEventListener("abort", () => Promise.resolve().then(recordLateFailure), { once: true });
  }

  /** Reads the runners' objects again. A test that shares the cluster may have failed in a later hook or repetition. */
  reread(): void {
    for (const [test, earlier] of this.#ofRunner) {
      if (earlier === null || isUnderWay(test)) continue;
      const ended = endedTest(test, earlier.atNs, this.#rejection);
      if (!isDeepStrictEqual(ended, earlier)) this.#replace(test, earlier, ended);
    }
  }

  /** Notes the error with which `stop` rejects. The report has its causes, so it is no failure of the test's own. */
  noteRejection(error: unknown): void {
    if (this.#rejection !== undefined) return;
    this.#rejection = error;
    this.reread();
  }

  #replace(test: TestResult | null, earlier: EndedTest | null, ended: EndedTest | null): void {
    if (test !== null) this.#ofRunner.set(test, ended);
    this.#held.replaceTest(earlier, ended);
    if (!this.#hasReport || ended?.error === undefined || earlier?.error !== undefined) return;
    // `stop` does not reject for this failure, and `node:test` would not show a second one.
    console.error(`The report of "${ended.test}" is ${join(this.#held.session.folder, RUN_FILES.report)}`);
  }
}
