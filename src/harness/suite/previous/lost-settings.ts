/**
 * Tells a build that has lost a setting from a host that cannot launch it. Such a build fails in many ways: it refuses
 * a flag, exits, never becomes ready, or rejects the first login. So the previous build is launched as a control,
 * between two launches of the new one.
 */
import { EXIT } from "../../model/exit.ts";
import type { Evidence } from "../../model/outcome.ts";
import { type Attempt, hasNoVerdict } from "../attempt.ts";
import type { BothBuilds } from "./previous-build.ts";

/** `needs-previous` and `needs-target` name the build that has to run next. */
export type SettingLoss = "needs-previous" | "needs-target" | "confirmed";

/** Undefined if nothing points to a lost setting. `attempts` are those of the whole suite run. */
export function settingLossOf({ ended, previous }: BothBuilds, attempts: readonly Attempt[]): SettingLoss | undefined {
  const [first, second] = ended;
  if (first === undefined || !ended.every(hasFailedToLaunch)) return undefined;
  // A build that runs no entry at all is missing or does not compile, which says nothing about its settings.
  if (!attempts.some((one) => one.target === first.target && !hasNoVerdict(one))) return undefined;
  if (previous.length === 0) return "needs-previous";
  if (previous.every(hasNoVerdict)) return undefined;
  return second === undefined ? "needs-target" : "confirmed";
}

/** The failure for a confirmed loss. */
export function lostSettingEvidence({ ended, previous }: BothBuilds): Evidence {
  const { target, command } = previous[0] as Attempt;
  const { headline } = ended.at(-1) as Attempt;
  return {
    subject: "launch",
    kind: "regression",
    summary: `Failed twice to launch with settings that work on ${target}: ${headline}`,
    details: [`previous build: ${command}`],
  };
}

/** A run that has launched leaves a report, and so has a version. */
function hasFailedToLaunch({ exitCode, version, evidence }: Attempt): boolean {
  return exitCode === EXIT.environment && version === null && evidence.every(({ missing }) => missing === undefined);
}
