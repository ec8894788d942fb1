/** `faultline doctor`: checks what this machine can run, and says how to fix what is missing. */
import type { Command } from "commander";
import { faultlineVersion } from "../../harness/host/package.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { paint } from "../shared/table.ts";
import type { Prerequisite } from "./finding.ts";
import { checkMachine } from "./machine.ts";
import { checkTools } from "./tools.ts";

interface Diagnosis {
  readonly faultlineVersion: string;
  readonly platform: string;
  /** Whether everything that the quickstart requires is present. */
  readonly ready: boolean;
  readonly findings: readonly Prerequisite[];
}

const COLOURS = { ok: "green", poor: "yellow", missing: "yellow", needed: "red" } as const;

/** Registers the command. It exits with code 69 if the quickstart cannot run. */
export function addDoctor(program: Command, exit: (code: number) => void): void {
  program
    .command("doctor")
    .option("--out <dir>", "the report directory whose disk to check", "reports")
    .option("--json", "print the findings as JSON")
    .action(async ({ out, json }: { readonly out: string; readonly json?: true }) => {
      const diagnosis = await diagnose(out);
      console.log(json ? JSON.stringify(diagnosis, null, 2) : diagnosisText(diagnosis));
      exit(diagnosis.ready ? EXIT.pass : EXIT.environment);
    });
}

async function diagnose(reportsDir: string): Promise<Diagnosis> {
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

function diagnosisText({ faultlineVersion, platform, ready, findings }: Diagnosis): string {
  const stateWidth = Math.max(...findings.map(({ state }) => state.length));
  const nameWidth = Math.max(...findings.map(({ name }) => name.length));
  const indent = " ".repeat(stateWidth + nameWidth + 4);
  const rows = findings.flatMap(({ name, state, needed, found, enables, remedy }) => {
    const colour = COLOURS[state === "missing" && needed ? "needed" : state];
    const row = `${paint(state.padEnd(stateWidth), colour)}  ${name.padEnd(nameWidth)}  ${found}`;
    return remedy === null ? [row] : [row, `${indent}needed for: ${enables}`, `${indent}fix: ${remedy}`];
  });
  const conclusion = ready
    ? "This machine can run the quickstart: use npm start in a clone, or faultline run quickstart"
    : "This machine cannot run the quickstart yet.";
  return [`faultline ${faultlineVersion} on ${platform}`, "", ...rows, "", paint(conclusion, "bold")].join("\n");
}
