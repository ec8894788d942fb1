/** Checks the exit codes of an application's instances. */

import { findingOf, plainStep } from "../../checks/findings.ts";
import type { CheckKind } from "../../checks/kind.ts";
import type { Span } from "../../metrics/intervals.ts";
import { formatTimestamp, plural } from "../../model/format.ts";
import type { Finding } from "../../model/verdict.ts";
import { faultEffects } from "../metrics/holds.ts";
import { longestTtlMs, recoveryMs } from "../metrics/locks.ts";
import { type App, instanceNames } from "../model/app.ts";
import { type AppRecord, recordsOfKind } from "../model/checks.ts";
import { instancesWithoutContact } from "./contact.ts";
import { appCheck, exitText } from "./kind.ts";

export const APP_EXITS: CheckKind = appCheck({
  name: "app-exits",
  label: "Expected exits",
  description: "An application's instances exit only by a fault, or as its `exits` allows.",
  requires: ["command", () => true],
  check({ app, records, events }) {
    const faults = faultEffects(events);
    // A candidate may learn this long after a fault that the fault has cost it its session.
    const recoveryNs = recoveryMs(longestTtlMs(records)) * 1e6;
    const isExpected = (code: number, atNs: number): boolean =>
      app.exits?.includes(code) ??
      (code === 0 ||
        (app.leads !== undefined &&
          faults.some(({ startNs, endNs }) => startNs <= atNs && atNs <= endNs + recoveryNs)));
    const findings: Finding[] = [];
    const lastLines = new Map<string, AppRecord & { readonly text: string }>();
    let exits = 0;
    let detail: string | undefined;
    for (const record of records) {
      if ("text" in record && record.text.trim() !== "") lastLines.set(record.instance, record);
      if (record.kind === "started" || record.kind === "dropped") lastLines.delete(record.instance);
      if (record.kind !== "exited" || record.planned) continue;
      const { instance, code, atNs } = record;
      exits++;
      if (code !== null && isExpected(code, atNs)) continue;
      const text = `${instance} ${exitText(record)} at ${formatTimestamp(atNs)}, which \`exits\` does not allow`;
      const line = lastLines.get(instance);
      if (findings.length === 0 && line !== undefined) detail = `its last line was "${line.text}"`;
      const step = plainStep(
        instance,
        { startNs: line?.atNs ?? atNs, endNs: atNs },
        "exit",
        line ? `${exitText(record)} after "${line.text}"` : exitText(record),
      );
      findings.push(findingOf({ class: "unexpected exit", text }, step));
    }
    const starts = recordsOfKind(records, "started").length;
    const summary = `${plural(starts, "start")}, ${plural(exits, "exit")} of its own`;
    const doubts = app.finishWithin === undefined ? [] : jobDoubts(app, records, faults);
    const situations = instancesWithoutContact(records);
    const report = { summary, checked: starts, findings, detail, situations };
    return { ...report, doubts: starts === 0 ? ["no instance started"] : doubts };
  },
});

/** The instances that have not yet had an unplanned exit. */
export function unfinished(app: App, records: readonly AppRecord[]): readonly string[] {
  const exited = recordsOfKind(records, "exited").flatMap(({ instance, planned }) => (planned ? [] : instance));
  return instanceNames(app).filter((name) => !exited.includes(name));
}

/** A job's exit code says nothing about a fault that it did not meet, and one that still runs has none. */
function jobDoubts(app: App, records: readonly AppRecord[], faults: readonly Span[]): readonly string[] {
  const early = recordsOfKind(records, "exited").flatMap(({ instance, planned, atNs }) => {
    const missed = planned ? 0 : faults.filter(({ startNs }) => startNs > atNs).length;
    return missed === 0 ? [] : `${instance} exited before ${missed} of ${plural(faults.length, "fault")} began`;
  });
  return [...unfinished(app, records).map((name) => `${name} did not finish in time`), ...early];
}
