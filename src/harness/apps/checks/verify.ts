/** Checks the exit codes of an application's `verify` command. */

import { findingOf, plainStep } from "../../checks/findings.ts";
import type { CheckKind } from "../../checks/kind.ts";
import type { Span } from "../../metrics/intervals.ts";
import { clip, formatRoughDuration, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { type App, instanceNames } from "../model/app.ts";
import { recordsOfKind, type Verify, verifyOf } from "../model/checks.ts";
import { appCheck, exceeds } from "./kind.ts";

/** A shell's codes for a command that cannot be run. */
const NOT_RUN = [126, 127];

export const APP_VERIFY: CheckKind = appCheck({
  name: "app-verify",
  label: "Verify command",
  description: "An application's `verify` command exits with 0 after the load.",
  requires: ["verify", ({ verify }) => verify !== undefined],
  check({ app, records, hostStalls }) {
    const { each, withinMs } = verifyOf(app) as Verify;
    const runs = recordsOfKind(records, "verified");
    const doubts = runs.length < (each ? app.count : 1) ? ["the run ended before `verify`"] : [];
    const findings: Finding[] = [];
    const stalled: Span[] = [];
    const codes: number[] = [];
    for (const { of: instance, code, output, startNs, atNs } of runs) {
      const span = { startNs, endNs: atNs };
      const last = clip(output.trim().split("\n").at(-1) ?? "", 300);
      const subject = instance === undefined ? "" : ` for ${instance}`;
      if (code === null || NOT_RUN.includes(code)) {
        doubts.push(`\`verify\` did not run to its end${subject}: ${last}`);
        continue;
      }
      codes.push(code);
      if (code === 0) continue;
      // As with a view, the application must have had at least half of its time.
      if (withinMs !== undefined && exceeds(span, withinMs * 0.5e6, hostStalls) === "stalled") stalled.push(span);
      else {
        const waited = withinMs === undefined ? "" : ` after ${formatRoughDuration(atNs - startNs)}`;
        const outcome = last === "" ? `failed with code ${code} and no output` : `printed "${last}"`;
        const step = plainStep(instance ?? app.name, span, "verify", `code ${code}: ${last || "no output"}`);
        findings.push(findingOf({ class: "failed verification", text: `it ${outcome}${subject}${waited}` }, step));
      }
    }
    return { summary: coverageText(app, each, codes), checked: runs.length, findings, doubts, stalled };
  },
});

function coverageText(app: App, each: boolean, codes: readonly number[]): string {
  if (codes.length === 0) return "nothing verified";
  const instances = plural(app.count, "instance");
  if (each) return `\`verify\` exited with code 0 for ${codes.filter((code) => code === 0).length} of ${instances}`;
  const covered = app.count > 1 ? `, and ran only for ${instanceNames(app)[0]} of ${instances}` : "";
  return `\`verify\` exited with code ${codes[0]}${covered}`;
}
