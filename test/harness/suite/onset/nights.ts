/** Nights of a suite with scripted results, on a target in a real repository. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import type { Failure } from "../../../../src/harness/model/failure.ts";
import { about } from "../../../../src/harness/model/outcome.ts";
import type { Shard } from "../../../../src/harness/model/suite-run.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { gitRepositories } from "../../../../src/harness/suite/onset/repositories.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { ScratchRepository } from "../../../support/git.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { type FakeSuiteRunner, fakeSuiteRunner, type Script, type ScriptedResult, suiteOf } from "../fake-runner.ts";

export function failing(failure: Failure): ScriptedResult {
  const evidence = [{ ...about("check", "linearizable"), kind: failure.kind, summary: "wrong", failures: [failure] }];
  return { exitCode: failure.kind === "violation" ? 2 : 1, evidence, failures: [failure] };
}

export const STALE_READ = failing({ kind: "violation", check: "linearizable", class: "stale read", shape: "txn" });

interface NightOptions {
  /** The hash of the tree, if it has uncommitted changes. */
  readonly dirtyTree?: string;
  readonly shard?: Shard;
  readonly runner?: FakeSuiteRunner;
}

export class Nights {
  readonly folder = temporaryFolder();
  readonly repository = new ScratchRepository(join(this.folder, "store"));
  readonly fake: FakeSuiteRunner;
  target = `ts@git:${this.repository.root}#main`;
  against: string | null = null;
  entries: object = { plans: ["safety"] };
  #seed = 0;

  constructor(t: TestContext) {
    this.fake = fakeSuiteRunner(t);
    t.after(() => rmSync(this.folder, { recursive: true, force: true }));
  }

  commit(...subjects: readonly string[]): string {
    return subjects.map((subject) => this.repository.commit(subject, { "src/main.ts": subject })).at(-1);
  }

  /** Runs the suite on the repository's newest commit. */
  async run(result: ScriptedResult | Script = {}, { dirtyTree, shard, runner = this.fake }: NightOptions = {}) {
    const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
    runner.repositories = gitRepositories(context);
    const commit = this.repository.git("rev-parse", "HEAD");
    const build = { version: "1", commit, dirty: dirtyTree !== undefined, tree: dirtyTree };
    const text = JSON.stringify({ name: "own", budget: "30m", mustFail: null, ...this.entries });
    const suite = await suiteOf(text, { targets: [this.target], against: this.against });
    const script: Script = (...args) => ({ build, ...(typeof result === "function" ? result(...args) : result) });
    const suiteRun = await runner.run(suite, script, { seed: ++this.#seed, shard });
    const document = suiteRunResult(suiteRun, runner.reports, runner.reports, readSuiteHistory);
    const [onset] = suiteRun.runs.flatMap(({ onsets = [] }) => onsets);
    return { suiteRun, document, onset, text: terminalText(document) };
  }
}
