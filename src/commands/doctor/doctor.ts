/** `faultline doctor`: checks what this machine can run, and says how to fix what is missing. */

import { alignLeft, widthOf } from "../../base/columns.ts";
import { faultlineVersion } from "../../harness/host/package.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { type Command, defineCommand } from "../shared/command.ts";
import { jsonOption, outOption } from "../shared/options.ts";
import { paint } from "../shared/table.ts";
import type { Prerequisite } from "./finding.ts";
import { checkMachine } from "./machine.ts";
import { checkTools } from "./tools.ts";

interface DoctorReport {
  readonly faultlineVersion: string;
  readonly platform: string;
  /** Whether everything that a first run requires is present. */
  readonly ready: boolean;
  readonly findings: readonly Prerequisite[];
}

const COLOURS = { ok: "green", poor: "yellow", missing: "yellow", needed: "red" } as const;

/** Exits with code 69 if a first run cannot start. */
export const DOCTOR: Command = defineCommand({
  name: "doctor",
  options: {
    out: outOption("the directory that you will use for reports; doctor checks its disk"),
    json: jsonOption("print the findings as JSON"),
  },
  async run({ out }) {
    const diagnosis = await diagnose(out);
    return {
      text: diagnosisText(diagnosis),
      json: diagnosis,
      exitCode: diagnosis.ready ? EXIT.pass : EXIT.environment,
    };
  },
});

async function diagnose(reportsDir: string): Promise<DoctorReport> {
  // Check the machine and the tools one after the other: starting tools would add noise to the fsync measurement, and
  // the measurement blocks the event loop, which could time out the request to Docker.
  const findings = [...(await checkMachine(reportsDir)), ...(await checkTools(process.env))];
  return {
    faultlineVersion: faultlineVersion(),
    platform: `${process.platform} ${process.arch}`,
    ready: findings.every(({ needed, state }) => !needed || state !== "missing"),
    findings,
  };
}

export function diagnosisText({ faultlineVersion, platform, ready, findings }: DoctorReport): string {
  const stateWidth = Math.max(...findings.map(({ state }) => state.length));
  const nameWidth = Math.max(...findings.map(({ name }) => widthOf(name)));
  const indent = " ".repeat(stateWidth + nameWidth + 4);
  const rows = findings.flatMap(({ name, state, needed, found, enables, remedy }) => {
    const colour = COLOURS[state === "missing" && needed ? "needed" : state];
    const row = `${paint(state.padEnd(stateWidth), colour)}  ${alignLeft(name, nameWidth)}  ${found}`;
    return remedy === null ? [row] : [row, `${indent}needed for: ${enables}`, `${indent}fix: ${remedy}`];
  });
  const conclusion = ready
    ? "This machine can run a plan: use npm start in a clone, or faultline run read-heavy"
    : "This machine cannot run a plan yet.";
  return [`faultline ${faultlineVersion} on ${platform}`, "", ...rows, "", paint(conclusion, "bold")].join("\n");
}
