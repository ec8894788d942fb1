/** Lists the entries of a frozen build's suites, and runs one as a user would, with `suite --only`. */
import { createHash } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { nodeCommand } from "../../../src/base/node-options.ts";
import type { DoubtCause } from "../../../src/harness/model/doubts.ts";
import { type EvidenceKind, isFailure } from "../../../src/harness/model/outcome.ts";
import type { SuiteEntry, SuiteRun } from "../../../src/harness/model/suite-run.ts";
import type { Interruption } from "../../../src/harness/run/hooks.ts";
import { runChild } from "../../../src/harness/suite/run/child.ts";
import type { Suite } from "../../../src/harness/suite/suite.ts";
import type { WorkFolder } from "./work-folder.ts";

export interface Entry {
  readonly suite: string;
  readonly name: string;
  /** Equal for entries of different suites that do the same to the build under test. It can name a file. */
  readonly key: string;
  readonly comparesPrevious: boolean;
  readonly expectedMs: number;
}

export interface EntryResult {
  /** TIMEOUT: the benchmark stopped the entry before it had a verdict. */
  readonly status: "PASS" | "FAIL" | "INCONCLUSIVE" | "TIMEOUT";
  /** For a FAIL: the kinds of evidence that caused it. */
  readonly failures?: readonly EvidenceKind[];
  /** For an INCONCLUSIVE: the causes of its doubts. */
  readonly causes?: readonly DoubtCause[];
  readonly headline: string;
  readonly tookMs: number;
}

const LEFT_OUT: readonly string[] = ["before", "mustFail", "compare", "search", "after"];
/** With one seed, a mutant gets the requests and faults whose reach was measured. */
const SUITE_SEED = 1;
/** A suite may run an entry three times to confirm a failure. */
const TIMEOUT_FACTOR = 4;
const TIMEOUT_MARGIN_MS = 120_000;

/** The entries, cheapest first. The frozen build reads its own suite, which may be of another commit than this file. */
export async function entriesOf(work: WorkFolder, name: string): Promise<readonly Entry[]> {
  const frozen = (path: string) => import(pathToFileURL(join(work.plain, "dist/src/harness", path)).href);
  const [{ loadSuite }, { BUILT_IN }, { expectedMs }] = await Promise.all(
    ["suite/load.js", "registry.js", "suite/schedule.js"].map(frozen),
  );
  const suite: Suite = await loadSuite(name, { registry: BUILT_IN, against: `ts=${work.plain}` });
  const entries = suite.entries.filter(({ part, whyUnfit }) => !LEFT_OUT.includes(part) && whyUnfit === undefined);
  return entries
    .map((entry) => {
      const { part, argument, scale, set, thresholds, conformance, simulation } = entry;
      const known = suite.known.filter(({ plan }) => plan === entry.name);
      const hash = digest([part, argument, scale, set, thresholds, conformance ?? simulation, known]);
      return {
        suite: name,
        name: entry.name,
        key: `${entry.name.replace(/\W+/g, "-")}-${hash}`,
        comparesPrevious: entry.comparesPrevious === true,
        expectedMs: expectedMs(entry, []),
      };
    })
    .sort((a, b) => a.expectedMs - b.expectedMs);
}

export function digest(value: unknown): string {
  return createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 8);
}

/** Whether `entry` blocks every build that `other` blocks. */
export function subsumes(entry: Entry, other: Entry): boolean {
  return entry.key === other.key && (entry.comparesPrevious || !other.comparesPrevious);
}

/** Runs `entry` on the server of `build`. Only the latest run's reports are kept. Rejects after an interrupt. */
export async function runEntry(
  work: WorkFolder,
  build: string,
  entry: Entry,
  interruption: Interruption,
): Promise<EntryResult> {
  interruption.signal.throwIfAborted();
  const out = join(work.path, "reports");
  rmSync(out, { recursive: true, force: true });
  const timeoutMs = TIMEOUT_FACTOR * entry.expectedMs * (entry.comparesPrevious ? 2 : 1) + TIMEOUT_MARGIN_MS;
  const startedMs = performance.now();
  // The build's own harness runs it as `ts`, because `ts=DIR` has no failpoints or disk hooks.
  const { report, error } = await runChild({
    program: nodeCommand(process.execPath, [], join(build, "dist/src/main.js")),
    args: [
      "suite",
      entry.suite,
      "--only",
      entry.name,
      `--against=ts=${work.plain}`,
      `--seed=${SUITE_SEED}`,
      `--out=${out}`,
    ],
    environment: process.env,
    interruption,
    timeoutMs,
    onLine: () => {},
  });
  interruption.signal.throwIfAborted();
  const tookMs = Math.round(performance.now() - startedMs);
  const result = resultOf((report as Partial<SuiteRun> | null)?.runs ?? [], tookMs >= timeoutMs);
  if (result === null) throw new Error(`${entry.name} did not run: ${error}`);
  return { ...result, tookMs };
}

/** A partial suite run is never a PASS, so its entries decide. Null if none ran. */
export function resultOf(
  runs: readonly Pick<SuiteEntry, "outcome" | "headline" | "evidence">[],
  isLate: boolean,
): Omit<EntryResult, "tookMs"> | null {
  const first = (wanted: SuiteEntry["outcome"]) => runs.find(({ outcome }) => outcome === wanted);
  const [failed, inconclusive, passed] = [first("failed"), first("inconclusive"), first("passed") ?? first("known")];
  if (failed !== undefined) {
    const failures = (failed.evidence ?? []).map(({ kind }) => kind).filter(isFailure);
    return { status: "FAIL", failures, headline: failed.headline };
  }
  if (isLate) return { status: "TIMEOUT", headline: "No verdict within the time limit" };
  if (inconclusive !== undefined) {
    const causes = (inconclusive.evidence ?? []).flatMap(({ kind, cause }) => (kind === "inconclusive" ? cause : []));
    return { status: "INCONCLUSIVE", causes, headline: inconclusive.headline };
  }
  return passed === undefined ? null : { status: "PASS", headline: passed.headline };
}

export function resultText({ status, tookMs, headline }: EntryResult): string {
  return `${status} after ${Math.round(tookMs / 1000)} s${status === "PASS" ? "" : `: ${headline}`}`;
}
