/** Tells plans, suites and target files apart, so that the wrong kind of file gets one error, not one per key. */
import { PlanError } from "./error.ts";
import { isFields } from "./json-schema.ts";

type FileKind = "plan" | "suite" | "target file";

/** Top-level keys that only one kind has. Any one suffices, so that a file with a misspelt key is still recognized. */
const SUITE_KEYS = ["budget", "targets", "upgrades", "plans", "compare", "hunts", "search"];
const TARGET_KEYS = ["roles", "profile", "deviations", "disposable", "commands"];
const USES: Readonly<Record<FileKind, string>> = {
  plan: "run it with `faultline run`",
  suite: "run it with `faultline suite`",
  "target file": "pass it to --target",
};

/** The kinds of file whose keys a parsed document has: one, unless it has mistakes. */
export function fileKindsOf(value: unknown): readonly FileKind[] {
  if (!isFields(value)) return [];
  const kinds: FileKind[] = "phases" in value || "costs" in value ? ["plan"] : [];
  // A plan has `members` too, but as a number.
  if (TARGET_KEYS.some((key) => key in value) || Array.isArray(value["members"])) kinds.push("target file");
  if (SUITE_KEYS.some((key) => key in value)) kinds.push("suite");
  return kinds;
}

/** Throws `PlanError` if the document is of another kind than `expected`. `file` is only named in the error. */
export function refuseOtherKind(value: unknown, file: string, expected: FileKind): void {
  const kinds = fileKindsOf(value);
  const [kind] = kinds;
  if (kind !== undefined && !kinds.includes(expected))
    throw new PlanError(`${file}: a ${kind}, not a ${expected}; ${USES[kind]}`);
}
