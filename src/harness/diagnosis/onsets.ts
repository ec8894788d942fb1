/** Finds when and where each symptom of a run first showed. */

import { faultBeforeExample } from "../checks/findings.ts";
import type { ErrorClass } from "../model/etcd-errors.ts";
import { loggedFailures } from "../model/events.ts";
import { loggedText } from "../model/exit-texts.ts";
import { type Failure, failureKey, failureText, isLogged, type Violation } from "../model/failure.ts";
import { failingMembersOf, firstOutage } from "../model/outcome.ts";
import { type PrecedingFault, precedingFault } from "../model/preceding-fault.ts";
import type { Counterexample, CounterexampleStep, Finding } from "../model/verdict.ts";
import { crashWith, loggedWith, violationOf } from "../policy/identify.ts";
import { matches } from "../policy/match.ts";
import type { RunFacts } from "./facts.ts";
import { REQUEST_TIMEOUT_NS } from "./timeline.ts";

/** The first occurrence of a symptom. It has no text, so that no rule can depend on how a check words it. */
export interface Onset {
  readonly symptom: Failure;
  /** When a client or the harness saw it. Infinity if the run does not say. */
  readonly atNs: number;
  /** The member that responded or crashed. */
  readonly member?: string | undefined;
  readonly counterexample?: Counterexample | undefined;
  /** The step of the counterexample that cannot be right, and the one that it contradicts. */
  readonly wrong?: CounterexampleStep | undefined;
  readonly against?: CounterexampleStep | undefined;
  /** For a crash: the innermost functions of the store's own code. */
  readonly frames?: readonly string[] | undefined;
  /** For a liveness failure: when it began, which is well before it is proven at `atNs`. */
  readonly sinceNs?: number | undefined;
  /** For a liveness failure whose members are known: when each was first proven not to serve. */
  readonly members?: ReadonlyMap<string, number> | undefined;
  /** For a liveness failure: the class of its first error. */
  readonly errorClass?: ErrorClass | undefined;
  readonly field?: Finding["field"];
}

/** An onset with the sentence that people are shown. */
export interface DescribedOnset extends Onset {
  readonly text: string;
  /** For a violation, a crash or a logged failure: the fault that bore most on its member. */
  readonly after?: PrecedingFault | null | undefined;
}

/** The onset of each of `symptoms`, the earliest first. */
export function onsetsOf(symptoms: readonly Failure[], facts: RunFacts): readonly DescribedOnset[] {
  return symptoms
    .map((symptom) => ({ symptom, atNs: Infinity, text: failureText(symptom), ...detailsOf(symptom, facts) }))
    .sort((a, b) => (orderNs(a) === orderNs(b) ? 0 : orderNs(a) - orderNs(b)));
}

/** A crash also fails the requests that were under way, so an outage precedes only what came after they had ended. */
function orderNs({ atNs, sinceNs }: Onset): number {
  return sinceNs === undefined ? atNs : sinceNs + REQUEST_TIMEOUT_NS;
}

function detailsOf(symptom: Failure, facts: RunFacts): Partial<DescribedOnset> {
  const { events, verdict, frames } = facts;
  if (symptom.kind === "violation") return violationDetails(symptom, facts);
  if (isLogged(symptom)) {
    const event = loggedFailures(events).find(({ signature }) => matches(loggedWith(signature), symptom));
    if (event === undefined) return {};
    const { atNs, member } = event;
    return { atNs, member, text: loggedText(event), after: precedingFault(events, atNs, member) };
  }
  if (symptom.kind === "crash") {
    const exit = events
      .filter((event) => event.kind === "member-exited")
      .find(({ crashed, reason }) => crashed && matches(crashWith(reason), symptom));
    if (exit === undefined) return {};
    const { atNs, member, reason = "it logged no cause" } = exit;
    const after = precedingFault(events, atNs, member);
    return { atNs, member, text: `${member} crashed: ${reason}`, frames: frames.get(reason), after };
  }
  if (symptom.cause === "unavailable") {
    const outage = firstOutage(verdict.outcome, symptom.stuck);
    if (outage === undefined) return {};
    const { untilNs: atNs, sinceNs, errorClass, text } = outage;
    const members = outage.members?.length ? failingMembersOf(outage) : undefined;
    return { atNs, sinceNs, members, errorClass, text };
  }
  const timeout = events
    .filter((event) => event.kind === "fault-unproven")
    .find(({ cause }) => cause === symptom.cause);
  return timeout === undefined ? {} : { atNs: timeout.atNs, text: `fault ${timeout.fault}: ${timeout.reason}` };
}

function violationDetails(symptom: Violation, { verdict, events }: RunFacts): Partial<DescribedOnset> {
  const result = verdict.checks.find(({ check }) => check === symptom.check);
  const finding = result?.findings.find((listed) => failureKey(violationOf(result, listed)) === failureKey(symptom));
  if (finding === undefined) return {};
  const { text, field, counterexample, shownNs } = finding;
  const wrong = counterexample?.steps[counterexample.conflict.wrong];
  const against = counterexample?.steps[counterexample.conflict.against ?? -1];
  // A finding has the time of the request, but what caused the response may have happened while it waited.
  const respondedNs = shownNs === undefined ? wrong?.endNs : undefined;
  const atNs = respondedNs ?? finding.atNs ?? Infinity;
  const after = faultBeforeExample(finding, events);
  return { atNs, text, field, member: wrong?.member, counterexample, wrong, against, after };
}
