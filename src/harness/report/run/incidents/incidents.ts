/** Lists what went wrong in a run at some moment: one incident per class of anomaly, and one per signature. */
import { CHECK_KINDS } from "../../../checks/catalogue.ts";
import { type LoggedFailure, loggedFailures, type RunEvent } from "../../../model/events.ts";
import { loggedText } from "../../../model/exit-texts.ts";
import type { Harm } from "../../../model/harm.ts";
import type { CheckResult, Finding, Verdict } from "../../../model/verdict.ts";
import { harmOfAnomaly } from "../../../policy/anomaly-classes.ts";
import { shapeOf } from "../../document/text-shape.ts";

export interface Incident {
  /** The id of its element in the report. */
  readonly id: string;
  /** Counted from 1. */
  readonly number: number;
  /** A few words: "stale read", "n2 crashed". */
  readonly title: string;
  /** The time of the occurrence that is shown. */
  readonly atNs: number | null;
  /** The check that found it; null for a crash or a logged failure. */
  readonly check: CheckResult | null;
  /** The exit, if it is a crash. */
  readonly crash?: { readonly member: string; readonly atNs: number; readonly reason?: string };
  /** What the member logged: a failure that it survived, or the sanitizer's report of its crash. */
  readonly logged?: LoggedFailure | undefined;
  readonly finding: Finding;
  /** Further findings of the same rule and class, or further crashes with the same signature. */
  readonly similar: readonly Finding[];
}

export function harmOfIncident({ check, finding }: Pick<Incident, "check" | "finding">): Harm {
  return check === null ? "availability" : harmOfAnomaly(finding);
}

/**
 * The incidents in order of time, and then those without one. Mere differences follow all others: they begin with the
 * load, and would take the room for details.
 */
export function incidentsOf({ checks }: Pick<Verdict, "checks">, events: readonly RunEvent[]): readonly Incident[] {
  const violations = checks
    .filter(({ verdict }) => verdict === "invalid")
    .flatMap((check) =>
      groupBy(check.findings, (one) => JSON.stringify([one.rule, one.class, one.deviation])).map(
        ([finding, ...similar]) => {
          return { title: finding.class ?? `${check.check} violation`, check, finding, similar };
        },
      ),
    );
  const exits = events.flatMap((event) => (event.kind === "member-exited" && event.crashed ? [event] : []));
  const crashes = groupBy(exits, ({ reason }) => shapeOf(reason ?? "")).map(([first, ...rest]) => {
    const findingOf = ({ member, reason, atNs }: typeof first): Finding => {
      return { text: `${member} crashed${reason === undefined ? "" : `: ${reason}`}`, operations: [], atNs };
    };
    return {
      title: rest.length === 0 ? `${first.member} crashed` : "crash",
      check: null,
      crash: first,
      logged: events.filter((event) => event.kind === "failure-logged").find((one) => one.signature === first.reason),
      finding: findingOf(first),
      similar: rest.map(findingOf),
    };
  });
  const logged = loggedFailures(events).map((event) => {
    const finding: Finding = { text: loggedText(event), operations: [], atNs: event.atNs };
    return { title: `${event.member} logged a failure`, check: null, logged: event, finding, similar: [] };
  });
  const time = ({ atNs }: Finding): number => atNs ?? Number.MAX_SAFE_INTEGER;
  const tier = (one: Pick<Incident, "check" | "finding">): number => (harmOfIncident(one) === "difference" ? 1 : 0);
  return [...violations, ...crashes, ...logged]
    .sort((a, b) => tier(a) - tier(b) || time(a.finding) - time(b.finding))
    .map((one, i) => ({
      ...one,
      id: `incident-${i + 1}`,
      number: i + 1,
      atNs: one.finding.shownNs ?? one.finding.atNs,
    }));
}

function groupBy<Item>(
  items: readonly Item[],
  keyOf: (item: Item) => unknown,
): readonly (readonly [Item, ...Item[]])[] {
  return [...Map.groupBy(items, keyOf).values()] as [Item, ...Item[]][];
}

/** A check's heading. That of a plugin's check is stored in its result. */
export function checkLabel({ check, label }: CheckResult): string {
  return CHECK_KINDS.find(({ name }) => name === check)?.label ?? label ?? check;
}
