/** Reads a file for `--known`: adds its entries to a suite's known failures, or validates it on its own. */
import { dirname } from "node:path";
import { displayName } from "../../../env/node/text-files.ts";
import { CONFORMANCE_CHECKS } from "../../model/failure.ts";
import { PlanError } from "../../plan/error.ts";
import { refuseOtherKind } from "../../plan/file-kind.ts";
import { type PlanText, readPlanText } from "../../plan/text.ts";
import type { Registry } from "../../registry.ts";
import { readInputFile } from "../../run/plan-file.ts";
import { referredTarget } from "../../targets/same-target.ts";
import { isSelfCheck } from "../kinds/catalogue.ts";
import { knownRowErrors } from "../kinds/conformance.ts";
import { LIVENESS } from "../result/known.ts";
import type { KnownFailure, ListedSuite } from "../suite.ts";
import { knownCheckErrors, knownEntryWarnings, knownKeyErrors, notOneOf } from "./known-errors.ts";
import { forEachTarget, knownTargetErrors } from "./parse.ts";
import { readKnown } from "./schema.ts";
import { knownErrors } from "./validate.ts";

/**
 * Targets are written as on the command line. With `otherTargets`, an entry may name one that does not run. Rejects
 * with `PlanError`.
 */
export async function withKnownFile(
  suite: ListedSuite,
  file: string,
  kinds: Registry["targets"],
  otherTargets: boolean,
): Promise<ListedSuite> {
  const text = await readInputFile(file);
  // An empty file is valid, so that a CI job can keep `--known` after the last entry has been removed.
  if (text.split("\n").every((line) => /^\s*(#|$)/.test(line))) return suite;
  const { known, written } = parseKnownFile(text, displayName(file), kinds);
  // The same file must serve a run without `--against`, which leaves out the comparisons.
  const tests = [...suite.entries, ...suite.leftOut].filter((entry) => !isSelfCheck(entry));
  const errors = knownErrors(tests, { ...suite, known }, otherTargets);
  if (errors.length > 0) throw written.toError(errors);
  return { ...suite, known: [...suite.known, ...known.flatMap((one) => forEachTarget(one, suite.entries, kinds))] };
}

/** Validates what does not depend on the suite, and returns the warnings. Throws `PlanError`. */
export function validateKnownFile(text: string, file: string, registry: Registry): readonly string[] {
  const { known, written } = parseKnownFile(text, file, registry.targets);
  const checks = [...registry.checks.map(({ name }) => name), LIVENESS, ...CONFORMANCE_CHECKS];
  // Any other check may come from the plugin of a plan, so it draws only a warning.
  const errors = known.flatMap((entry, i) => {
    const { check } = entry;
    const path = ["known", i];
    const ofKeys = knownKeyErrors(entry, path);
    if (ofKeys.length > 0 || (check !== null && !checks.includes(check))) return ofKeys;
    const isOfConformance = check !== null && CONFORMANCE_CHECKS.includes(check);
    return isOfConformance ? knownRowErrors(entry, path) : knownCheckErrors(entry, checks, registry, path);
  });
  if (errors.length > 0) throw written.toError(errors);
  return known.flatMap((entry) => {
    const ofCheck = entry.check === null ? [] : notOneOf([], "built-in check", entry.check, checks);
    return [...ofCheck.map(({ message }) => message), ...knownEntryWarnings(entry)].map(
      (one) => `${entry.plan}: ${one}`,
    );
  });
}

/** `file` is named in errors, and paths may start at its folder. Throws `PlanError`. */
function parseKnownFile(
  text: string,
  file: string,
  kinds: Registry["targets"],
): { readonly known: readonly KnownFailure[]; readonly written: PlanText } {
  const read = readPlanText(text, file, "list of known failures");
  refuseOtherKind(read.value, file, "list of known failures");
  if (typeof read.value !== "object" || read.value === null || "plan" in read.value)
    throw new PlanError(
      `${file}: expected a list, with lines such as "- { target: ts, plan: failover, check: lease }"`,
    );
  const written = Array.isArray(read.value) ? underKnown(read) : read;
  const known = readKnown(written).map((one) => ({ ...one, target: referredTarget(one.target, dirname(file)) }));
  const invalid = knownTargetErrors(known, kinds);
  if (invalid.length > 0) throw written.toError(invalid);
  return { known, written };
}

/** A bare list, read as if it stood under the key `known`. */
function underKnown(list: PlanText): PlanText {
  return {
    value: { known: list.value },
    source: (path) => list.source(path.slice(1)),
    toError: (errors) => list.toError(errors.map((error) => ({ ...error, path: error.path.slice(1) }))),
  };
}
