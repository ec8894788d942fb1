/** The commands with which a reader follows up on an incident. */
import { join } from "node:path";
import { shellLine } from "../../../../base/shell-word.ts";
import { RUN_FILES } from "../../../history/run-files.ts";
import { isExternal, type Plan } from "../../../model/plan.ts";
import type { Incident } from "./incidents.ts";

/** Pairs of a purpose and its command. `command` is the one that repeats the run. */
export function commandsFor(
  { check, finding }: Incident,
  run: { readonly plan: Plan; readonly command: string; readonly folder: string },
  operations: readonly number[],
): readonly (readonly [purpose: string, command: string])[] {
  const { plan, command, folder } = run;
  // Start faultline in the same way as the run was started.
  const program = /^(.+?) run /.exec(command)?.[1] ?? "faultline";
  const line = (...words: string[]): string => shellLine(program, words);
  const rule = finding.rule !== undefined && check?.rules?.includes(finding.rule) ? ` (${finding.rule})` : "";
  const plugins = (plan.plugins ?? []).flatMap((file) => ["--plugin", file]);
  const shrink = line("shrink", folder, "--check", check === null ? "crash" : check.check + rule, ...plugins);
  const pattern = `"type":"operation","id":(${operations.join("|")}),`;
  const records = shellLine("zgrep", ["-E", pattern, join(folder, RUN_FILES.history)]);
  return [
    ["Repeat the run", command],
    ...(isExternal(plan.target) ? [] : [["Shrink it", shrink] as const]),
    ["Pack it for a bug report", `${line("pack", folder)} > run.yaml`],
    ...(operations.length === 0 ? [] : [["Print the operations", records] as const]),
  ];
}
