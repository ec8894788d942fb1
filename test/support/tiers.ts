/** The tiers of tests, and which files a command line selects. A file's tier is in its name: `wal.e2e.test.ts`. */
import { relative } from "node:path";
import { hasQuickForm } from "./runner/sources.ts";

export const TIERS = [
  "unit",
  "smoke",
  "thorough",
  "integration",
  "e2e",
  "gate",
  "docker",
  "package",
  "kubernetes",
] as const;
export type Tier = (typeof TIERS)[number];

/** The exit code for arguments that select no test. */
export const NONE_SELECTED = 64;

export const isTier = (word: string): word is Tier => TIERS.includes(word as Tier);

/** The tier of a test file, whose path starts with `test/`. Throws if its name has an unknown one. */
export function tierOf(file: string): Tier {
  const tier = /\.(\w+)\.test\.ts$/.exec(file)?.[1] ?? "unit";
  if (!isTier(tier)) throw new Error(`${file}: unknown tier ${tier}`);
  return tier === "e2e" && file.startsWith("test/system/gate/") ? "gate" : tier;
}

/** A file that the tier `unit` runs only in part is in `thorough` too. */
export function isInTier(file: string, tier: Tier): boolean {
  return tierOf(file) === tier || (tier === "thorough" && tierOf(file) === "unit" && hasQuickForm(file));
}

/** The path under `test/` for a path of a test, of its build in `dist/`, or of the folder in `src/` that it mirrors. */
export function testPath(path: string): string {
  return relative(".", path)
    .replace(/^dist\//, "")
    .replace(/^src(?=\/|$)/, "test")
    .replace(/\.js$/, ".ts");
}

/**
 * The files that are in one of the named tiers and under one of the named paths. Naming none of either means all.
 * Throws if a word selects no file, so that a typo cannot pass.
 */
export function selectTests(files: readonly string[], words: readonly string[]): readonly string[] {
  const matches = (file: string, word: string): boolean =>
    isTier(word) ? isInTier(file, word) : `${file}/`.startsWith(`${testPath(word)}/`);
  const tiers = words.filter(isTier);
  const paths = words.filter((word) => !isTier(word));
  const selected = files.filter((file) =>
    [tiers, paths].every((group) => group.length === 0 || group.some((word) => matches(file, word))),
  );
  const unmatched = [...paths, ...tiers].find((word) => !selected.some((file) => matches(file, word)));
  if (unmatched !== undefined)
    throw new Error(`"${unmatched}" selects no test: name paths under test/, or tiers (${TIERS.join(", ")})`);
  return selected;
}
