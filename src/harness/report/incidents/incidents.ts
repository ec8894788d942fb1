/** Lists what went wrong in a run at some moment: one incident per class of anomaly, and one per crash signature. */
import type { RunEvent } from "../../model/events.ts";
import type { CheckResult, Finding, Verdict } from "../../model/verdict.ts";

export interface Incident {
  /** The id of its element in the report. */
  readonly id: string;
  /** Counted from 1, in order of time. */
  readonly number: number;
  /** A few words: "stale read", "n2 crashed". */
  readonly title: string;
  readonly atNs: number | null;
  /** The check that found it; null for a crash. */
  readonly check: CheckResult | null;
  /** The earliest occurrence. */
  readonly finding: Finding;
  /** Further findings that differ from `finding` only in their numbers. */
  readonly similar: readonly Finding[];
}

/** The incidents in order of time. Those without a time come last. */
export function incidentsOf({ checks }: Pick<Verdict, "checks">, events: readonly RunEvent[]): readonly Incident[] {
  const violations = checks
    .filter(({ verdict }) => verdict === "invalid")
    .flatMap((check) =>
      groups(check.findings).map(([finding, ...similar]) => {
        return { title: finding.class ?? `${check.label ?? check.check} violation`, check, finding, similar };
      }),
    );
  const exits = events.flatMap((event) => (event.kind === "member-exited" && event.crashed ? [event] : []));
  const crashes = groups(
    exits.map(({ member, reason, atNs }) => {
      return { member, atNs, operations: [], text: `${member} crashed${reason === undefined ? "" : `: ${reason}`}` };
    }),
  ).map(([finding, ...similar]) => ({ title: `${finding.member} crashed`, check: null, finding, similar }));
  const time = ({ atNs }: Finding): number => atNs ?? Number.MAX_SAFE_INTEGER;
  return [...violations, ...crashes]
    .sort((a, b) => time(a.finding) - time(b.finding))
    .map((one, i) => ({ ...one, id: `incident-${i + 1}`, number: i + 1, atNs: one.finding.atNs }));
}

/** A finding with a class already stands for all of its kind. Others, such as a plugin's, are grouped by their text. */
function groups<Item extends Finding>(findings: readonly Item[]): readonly (readonly [Item, ...Item[]])[] {
  const byShape = new Map<string | Item, [Item, ...Item[]]>();
  for (const finding of findings) {
    const shape = finding.class === undefined ? shapeOf(finding.text) : finding;
    const group = byShape.get(shape);
    if (group === undefined) byShape.set(shape, [finding]);
    else group.push(finding);
  }
  return [...byShape.values()];
}

/** The text without its numbers, ids and units of time. */
function shapeOf(text: string): string {
  return text.replace(/\b[0-9a-f]{8,}\b|\d[\d.,]*(?: [mµ]?s\b)?/g, "0");
}
