/**
 * Leaves statistical and exhaustive cases to .ci/nightly, which runs every file that imports this one in full. Each
 * rule of a verdict must keep a case outside them.
 */
import { after, test } from "node:test";

/** test/run.ts sets the variable for a tier. A file that is run in any other way runs in full. */
export const HAS_NIGHTLY_CASES = process.env["FAULTLINE_TEST_NIGHTLY"] !== "0";

export function nightlyTest(...args: Parameters<typeof test>): void {
  if (HAS_NIGHTLY_CASES) test(...args);
  // Without any test or hook, Node starts no reporter, and the runner would take the file for unfinished.
  else after(() => undefined);
}

/** The further cases of a list: `["SIGINT", ...nightlyCases("SIGTERM", "SIGHUP")]`. */
export function nightlyCases<const Cases extends readonly unknown[]>(...cases: Cases): readonly Cases[number][] {
  return HAS_NIGHTLY_CASES ? cases : [];
}

/** A number of seeds or steps that is larger at night. */
export function sized({ usual, nightly }: { readonly usual: number; readonly nightly: number }): number {
  return HAS_NIGHTLY_CASES ? nightly : usual;
}
