import { createHash } from "node:crypto";
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { readSuiteHistory } from "../../history/suite-history.ts";
import { filesystemOf, inspectMachine } from "../../host/environment.ts";
import type { Shard } from "../../model/suite-run.ts";
import { RunError } from "../../run/error.ts";
import { checkReportsDir, makeRunFolder } from "../../run/folder.ts";
import type { SeriesContext } from "../series.ts";
import type { Attempt } from "./attempt.ts";
import type { ProbeTimes } from "./host-probes.ts";
import { beginNight, leadNight, type NightFile, type NightHeader, nightFiles } from "./journal.ts";
import type { RunWanted } from "./run-once.ts";
import type { Suite } from "./suite.ts";

/** For so long after its last run a night is gone on with; an older one has seen other builds. */
const GOES_ON_MS = 12 * 3_600_000;

export interface NightOptions extends SeriesContext {
  /** The whole suite, of which `shard` runs its share. */
  readonly suite: Suite;
  readonly reportsDir: string;
  /** Null: whatever the night that is gone on with has, or a drawn one. */
  readonly seed: number | null;
  readonly shard: Shard;
  readonly drawSeed: () => number;
  readonly now: () => Date;
  /** Does not go on with a night that was interrupted. */
  readonly anew: boolean;
  /** This program's. */
  readonly version: string;
  /** How faultline is called here, for people. */
  readonly program: string;
  readonly run: (wanted: RunWanted) => Promise<Attempt>;
  /** Measures the machine with what lies in this folder. */
  readonly probe: (folder: string) => ProbeTimes;
}

/** A night that this process leads now. */
export type OpenNight = Pick<NightFile, "night" | "header" | "attempts" | "probes">;

/** The suite's last night, when it was interrupted, or a new one. Throws `RunError`. */
export function openNight(options: NightOptions): OpenNight {
  const { suite, reportsDir, seed, shard, drawSeed, now, anew, version, progress } = options;
  checkReportsDir(reportsDir);
  const asks = JSON.stringify([digestOf(suite), suite.label, shard]);
  const last = nightFiles(reportsDir, suite.name).at(-1);
  if (last?.isLed === true)
    throw new RunError(
      `${join(reportsDir, last.night)}: this suite is running already; name another folder with --out`,
      "usage",
    );
  const isOver = last === undefined || readSuiteHistory(reportsDir).suiteRuns.some(({ night }) => night === last.night);
  if (!isOver) {
    const { header, lastMs } = last;
    const isSame = header.asks === asks && header.faultlineVersion === version && (seed ?? header.seed) === header.seed;
    if (!anew && isSame && Date.now() - lastMs < GOES_ON_MS) {
      progress.say(`going on with ${last.night} after ${last.attempts.length} runs; --new begins another night`);
      leadNight(join(reportsDir, last.night));
      return last;
    }
    progress.say(`${last.night} was interrupted and is given up; what it has stays in its folder`);
  }
  const startedAt = now();
  const night = makeRunFolder(reportsDir, suite.name, startedAt);
  const folder = join(reportsDir, night);
  const { cpu, cores, node } = inspectMachine();
  const header: NightHeader = {
    ...{ format: 1, suite: suite.name, seed: seed ?? drawSeed(), startedAt: startedAt.toISOString(), asks },
    faultlineVersion: version,
    machine: { cpu, cores, node, filesystem: filesystemOf(realpathSync(folder)) },
  };
  beginNight(folder, header);
  return { night, header, attempts: [], probes: [] };
}

/**
 * A hash of everything that decides what runs and what passes. It leaves out the budget and the paths of plans and
 * plugins, which may differ between machines; a plugin counts by its content.
 */
export function digestOf({ entries, against, known, failsOnRegression, accepted, pluginHashes }: Suite): string {
  const plans = entries.map(({ part, name, scale, targets, thresholds, limits, figures, plan }) => {
    const hashed = { ...plan, plugins: plan.plugins?.map((file) => pluginHashes.get(file)) };
    return { part, name, scale, targets, thresholds, limits, figures, plan: hashed };
  });
  const text = JSON.stringify([plans, against, known, failsOnRegression, accepted]);
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}
