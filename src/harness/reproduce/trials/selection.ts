/** Reads `--check`, by which `shrink`, `fixed` and `bisect` choose one of a run's failures. */
import { CHECK_KINDS } from "../../checks/catalogue.ts";
import {
  ANY_OUTAGE,
  type Failure,
  failureName,
  failureText,
  LIVENESS_CAUSES,
  stuckOfLabel,
} from "../../model/failure.ts";
import { ANOMALY_CLASSES } from "../../policy/anomaly-classes.ts";
import { type FailurePattern, matches } from "../../policy/match.ts";
import { RunError } from "../../run/error.ts";

/**
 * The first failure whose name is `name` or starts with its words, or else the first crash whose signature starts as
 * `name` says; null if there is none. Without a name, it is the first of all. A violation's name may go on with its
 * class and shape, as `failureText` shows them. A name of the liveness check without what is stuck selects all of its
 * failures together.
 */
export function selectFailure(failures: readonly Failure[], name: string | undefined): Failure | null {
  const [first] = patternsOf(name).flatMap((pattern) => failures.filter((failure) => matches(failure, pattern)));
  if (first === undefined) return null;
  const namesAnyOutage = name !== undefined && splitName(name).stuck === undefined && matches(first, ANY_OUTAGE);
  return namesAnyOutage ? ANY_OUTAGE : first;
}

function patternsOf(name: string | undefined): readonly FailurePattern[] {
  if (name === undefined) return [{}];
  const { bare, ...anomaly } = splitName(name);
  const words = { prefix: `${bare} `, ...anomaly };
  return /^(?:crash|logged) /.test(name) ? [words, { prefix: name.replace(/(?:\.{3})?\)$/, "") }] : [words];
}

/**
 * Reads "linearizable, stale read in a txn". The shape is dropped, because any shape counts as the same failure.
 * A crash signature is never split, because it may contain anything. "liveness (put)" is short for "liveness failure
 * of put".
 */
export function splitName(name: string): { readonly bare: string } & Pick<FailurePattern, "class" | "stuck"> {
  const [, stuck] = /^liveness \((.+)\)$/.exec(name) ?? /^liveness failure of (.+)$/.exec(name) ?? [];
  if (stuck !== undefined) return { bare: failureName(ANY_OUTAGE), stuck: stuckOfLabel(stuck) };
  const liveness = broadFailures([]).find((failure) => failureText(failure) === name);
  if (liveness !== undefined) return { bare: failureName(liveness) };
  const [, bare, anomaly] = /^(?!(?:crash|logged)\b)([^\s,]+(?: \(.*?\))?), (.+?)(?: in a .+)?$/.exec(name) ?? [];
  return bare === undefined ? { bare: name } : { bare, class: anomaly };
}

/**
 * Throws `RunError` if `name` can match no failure of a plan with these checks, so that every run would seem clean. The
 * error also offers the `metrics` of the plan's thresholds.
 */
export function requireSelectable(name: string, checks: readonly string[], metrics: readonly string[] = []): void {
  if (/^(?:crash|logged) \(/.test(name)) return;
  const check = checks.find((planned) => name.startsWith(`${planned} (`));
  const kind = CHECK_KINDS.find((builtIn) => builtIn.name === check);
  // A plugin's findings may name rules that it does not declare.
  if (check !== undefined && kind === undefined) return;
  const possible: readonly Failure[] =
    kind === undefined
      ? broadFailures(checks)
      : [undefined, ...(kind.rules ?? [])].map((rule) => ({ kind: "violation", check: kind.name, rule }));
  const { bare, class: anomaly } = splitName(name);
  const isBuiltIn = kind !== undefined || CHECK_KINDS.some((builtIn) => builtIn.name === bare);
  if (isBuiltIn && anomaly !== undefined && !ANOMALY_CLASSES.some((known) => known === anomaly))
    throw new RunError(`--check ${name}: "${anomaly}" is no class of anomaly; try --check '${bare}'`, "usage");
  if (selectFailure(possible, bare) !== null) return;
  const expected = new Set([
    ...possible.map((failure) => (failure.kind === "liveness" ? "liveness" : failureName(failure))),
    ...(kind === undefined ? metrics : []),
  ]);
  throw new RunError(`--check ${name}: expected one of ${[...expected].join(", ")}`, "usage");
}

/** The failures that a plan with these checks can have, without their rules and signatures. */
function broadFailures(checks: readonly string[]): readonly Failure[] {
  return [
    ...checks.map((check): Failure => ({ kind: "violation", check })),
    { kind: "crash", site: null },
    { kind: "crash", site: null, isLogged: true },
    ...LIVENESS_CAUSES.map((cause): Failure => ({ kind: "liveness", cause })),
  ];
}
