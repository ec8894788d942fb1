/** Collects the changes of all scenarios by their kind. Those of a confirmed kind are one difference. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import { kindOf, type Occurrence, occurrenceOf, topicOf, type Variation } from "./classes.ts";
import type { Change } from "./compare.ts";
import type { Scenario } from "./step.ts";
import type { Replays } from "./trial.ts";

export interface Finding {
  readonly kind: string;
  /** The best example so far. The last step of `scenario` has it. */
  change: Change;
  scenario: Scenario;
  isConfirmed: boolean;
  /** The counts of the replays. Absent for a crash, which counts without being replayed. */
  replays?: Replays;
  /** The occurrences by digest. Shrinking adds none, or the classes would depend on how much time it had. */
  readonly occurrences: Map<string, Occurrence>;
  readonly variations: Set<Variation>;
}

/** If a call has more distinct new errors than this, they are merged: they probably share a cause, such as a prefix. */
const KINDS_MAX = 4;

export class Findings {
  readonly #byKind = new Map<string, Finding>();

  record(scenario: Scenario, change: Change): Finding {
    const kind = kindOf(change);
    const finding = getOrAdd(this.#byKind, kind, () => ({
      kind,
      ...exampleOf(scenario, change),
      isConfirmed: change.crash !== undefined,
      occurrences: new Map(),
      variations: new Set<Variation>(),
    }));
    const occurrence = occurrenceOf(scenario, change);
    finding.occurrences.set(occurrence.digest, occurrence);
    if (byExample(change, finding.change) < 0) Object.assign(finding, exampleOf(scenario, change));
    return finding;
  }

  of(change: Change): Finding | undefined {
    return this.#byKind.get(kindOf(change));
  }

  unconfirmed(): readonly Finding[] {
    return [...this.#byKind.values()].filter(({ isConfirmed }) => !isConfirmed);
  }

  /** The shortest first. */
  confirmed(): readonly Finding[] {
    const confirmed = [...this.#byKind.values()].filter(({ isConfirmed }) => isConfirmed);
    return [...Map.groupBy(confirmed, ({ kind, change }) => (change.crash ? kind : topicOf(change)))]
      .flatMap(([topic, alike]) => (alike.length > KINDS_MAX ? merged(topic, alike) : alike))
      .sort((a, b) => a.change.at - b.change.at);
  }
}

export function exampleOf(scenario: Scenario, change: Change): Pick<Finding, "change" | "scenario"> {
  return { change, scenario: { ...scenario, steps: scenario.steps.slice(0, change.at + 1) } };
}

/** The example's field names the difference, so it must not depend on which scenario has ended first. */
function byExample(a: Change, b: Change): number {
  return a.field.localeCompare(b.field, "en") || a.at - b.at;
}

function merged(kind: string, findings: readonly Finding[]): Finding {
  return {
    ...(findings.toSorted((a, b) => byExample(a.change, b.change))[0] as Finding),
    kind,
    occurrences: new Map(findings.flatMap(({ occurrences }) => [...occurrences])),
    variations: new Set(findings.flatMap(({ variations }) => [...variations])),
  };
}
