/** What the checks of applications share: one result over all applications that a check applies to, and findings. */

import { FINDINGS_SHOWN_MAX, Findings, plainStep } from "../../checks/findings.ts";
import type { CheckKind } from "../../checks/kind.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { Doubt } from "../../model/doubts.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatTimestamp, plural } from "../../model/format.ts";
import type { CheckResult, CounterexampleStep, Finding, Situation } from "../../model/verdict.ts";
import type { Hold } from "../metrics/holds.ts";
import type { Lock } from "../metrics/locks.ts";
import { type App, instanceNames } from "../model/app.ts";
import { type AppRecord, recordsOfKind } from "../model/checks.ts";
import { missedContact } from "./contact.ts";

/** The evidence about one application. */
export interface AppHistory {
  readonly app: App;
  /** In order of time. The last is `ended`. */
  readonly records: readonly AppRecord[];
  readonly events: readonly RunEvent[];
  /** The instances of all applications. A fault on anything else is a fault on the store. */
  readonly instances: ReadonlySet<string>;
  /** The times in which the host was too busy for timing to prove anything. */
  readonly hostStalls: SpanSet;
}

/** A situation that a check needs. If it did not arise, the check warns, or is INCONCLUSIVE if it `isRequired`. */
export interface NeededSituation extends Omit<Situation, "app"> {
  readonly isRequired?: boolean;
}

export interface AppReport {
  /** What was seen: "4 holds". */
  readonly summary: string;
  readonly checked: number;
  readonly findings?: readonly Finding[];
  /** A clause that follows the first finding in the check's summary. */
  readonly detail?: string | undefined;
  readonly warnings?: readonly string[];
  /** A warning for each violation that the waiver `step-down` forgives. */
  readonly stepDowns?: readonly string[];
  /** Leave out a situation of which the records cannot tell whether it arose. */
  readonly situations?: readonly NeededSituation[];
  /** Why the check cannot pass. */
  readonly doubts?: readonly string[];
  /** The spans that would be violations if the host had not stalled in them. */
  readonly stalled?: readonly Span[];
}

interface AppCheck extends Pick<CheckKind, "name" | "label" | "description"> {
  /** The key that an application needs for this check, and whether it has it. */
  readonly requires: readonly [key: string, has: (app: App) => boolean];
  check(history: AppHistory): AppReport;
}

export function appCheck({ requires: [key, has], check, ...labels }: AppCheck): CheckKind {
  const applies = (app: App): boolean => app.command !== undefined && has(app);
  return {
    ...labels,
    subject: "application",
    needsEvents: true,
    whyNotApplicable: ({ apps = [] }) => (apps.some(applies) ? null : `requires an application with \`${key}\``),
    check({ events }, { apps }) {
      const { planned = [], records: all = [], hostStalls = [] } = apps ?? {};
      const findings = new Findings(events);
      const instances = new Set(planned.flatMap(instanceNames));
      const reports = planned.filter(applies).map((app) => {
        const records = all.filter((record) => record.app === app.name);
        const report: AppReport =
          records.at(-1)?.kind === "ended"
            ? check({ app, records, events, instances, hostStalls: new SpanSet(hostStalls) })
            : { summary: "nothing checked", checked: 0, doubts: ["its records are incomplete"] };
        for (const finding of report.findings ?? []) findings.addFinding(finding);
        const situations = [...missedContact(app, { planned, records: all, events }), ...(report.situations ?? [])];
        return concluded(app.name, { ...report, situations });
      });
      const checked = reports.reduce((sum, report) => sum + report.checked, 0);
      const cause = CAUSES.find((candidate) => reports.some(({ doubt }) => doubt?.cause === candidate));
      const summary = reports.map((report) => report.summary).join(" ");
      const warnings = reports.flatMap((report) => report.warnings).slice(0, FINDINGS_SHOWN_MAX);
      const situations = reports.flatMap((report) => report.situations);
      const stepDowns = reports.flatMap((report) => report.stepDowns);
      return {
        ...findings.result(labels, checked, cause ?? "valid", summary),
        ...(reports.length > 0 && { summary }),
        ...(warnings.length > 0 ? { warnings } : {}),
        ...(stepDowns[0] ? { waived: { by: "step-down", count: stepDowns.length, summary: stepDowns[0] } } : {}),
        ...(situations.length > 0 ? { situations } : {}),
      };
    },
  };
}

/** The causes of doubt, in the order in which they name a result. */
const CAUSES = ["host-stall", "missing-data", "nothing-to-check"] as const;

/** One application's part of a check's result. */
interface Conclusion extends Required<Pick<CheckResult, "summary" | "warnings" | "situations">> {
  readonly checked: number;
  readonly doubt: Doubt | undefined;
  readonly stepDowns: readonly string[];
}

function concluded(app: string, report: AppReport): Conclusion {
  const { checked, findings: [finding] = [], warnings = [], situations = [], doubts = [], stalled = [] } = report;
  const stepDowns = report.stepDowns ?? [];
  const missed = situations.filter(({ arose }) => !arose);
  const [doubt] = [
    ...stalled.map(stallDoubt),
    ...doubts.map((text): Doubt => ({ cause: "missing-data", text })),
    ...missed
      .filter(({ isRequired }) => isRequired)
      .map((situation): Doubt => ({ cause: "nothing-to-check", text: untestedText(situation) })),
  ];
  const detail = report.detail === undefined ? "" : `; ${report.detail}`;
  const reservation = doubt === undefined ? "" : `, but ${doubt.text}`;
  const isPass = finding === undefined && doubt === undefined;
  // Only a pass can be mistaken for proof of what was not tested.
  const untested = isPass ? missed.map((situation) => `${app}: ${untestedText(situation)}.`) : [];
  return {
    summary: `${app}: ${report.summary}${finding === undefined ? reservation : `; ${finding.text}${detail}`}.`,
    checked,
    doubt,
    stepDowns,
    warnings: [...untested, ...stepDowns, ...warnings],
    situations: situations.map(({ tests, needs, arose }) => ({ app, tests, needs, arose })),
  };
}

function untestedText({ tests, needs }: NeededSituation): string {
  return `${tests} was not tested, which needs ${needs}`;
}

/** Why the holds do not tell the whole story. */
export function holdDoubts(records: readonly AppRecord[], holds: readonly Hold[]): string[] {
  const dropped = new Set(records.flatMap((record) => (record.kind === "dropped" ? record.instance : [])));
  if (dropped.size > 0)
    return [`output of ${[...dropped].join(", ")} exceeded the limits or could not be read, and was dropped`];
  const unseen = recordsOfKind(records, "not-probed").map(({ instance, reason }) => `${instance} ${reason}`);
  if (unseen.length > 0) return unseen;
  if (holds.length > 0) return [];
  const cause = recordsOfKind(records, "ended")[0]?.whyNoHold;
  return [cause === undefined ? "no line matched `leads.from`" : `\`leads.from\` began no hold (${cause})`];
}

/** The records of a run in progress, as if it ended at `nowNs`. */
export function endedAt(records: readonly AppRecord[], nowNs: number): readonly AppRecord[] {
  return [...records, { kind: "ended", app: "", atNs: nowNs, omitted: 0 }];
}

/** What the lock's holder did: `led`, or `held "jobs"`. */
export function ledText({ name }: Lock): string {
  return name === undefined ? "led" : `held ${JSON.stringify(name)}`;
}

/** Whether `span` is longer than `limitNs`: certainly, only with the time in which the host stalled, or not. */
export function exceeds(span: Span, limitNs: number, hostStalls: SpanSet): "yes" | "stalled" | "no" {
  if (span.endNs - span.startNs <= limitNs) return "no";
  return hostStalls.freeNs(span) > limitNs ? "yes" : "stalled";
}

function stallDoubt({ startNs }: Span): Doubt {
  const symptom = `a limit was exceeded from ${formatTimestamp(startNs)}`;
  return { cause: "host-stall", text: `${symptom} while the host stalled` };
}

export function holdStep(hold: Hold): CounterexampleStep {
  const { acquired, end } = hold;
  const ending = end.kind === "exited" ? exitText(end) : "text" in end ? `"${end.text}"` : "not seen to step down";
  return plainStep(acquired.instance, hold, "hold", `"${acquired.text}", then ${ending}`);
}

export function exitText({ code, signal }: { readonly code: number | null; readonly signal: string | null }): string {
  return signal === null ? `exited with code ${code}` : `was terminated by ${signal}`;
}

export function holdCount(holds: readonly Hold[]): string {
  return `${plural(holds.length, "hold")} of ${plural(new Set(holds.map(({ acquired }) => acquired.instance)).size, "instance")}`;
}
