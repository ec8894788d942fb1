/** Turns what the search of the members' logs has recorded into evidence. */
import type { Doubt } from "../model/doubts.ts";
import { type LoggedFailure, loggedFailures, type RunEvent } from "../model/events.ts";
import { emptyLogText, loggedText } from "../model/exit-texts.ts";
import type { Evidence } from "../model/outcome.ts";
import { withPrefix } from "../model/outcome.ts";
import { loggedWith } from "../policy/identify.ts";

export function loggedEvidence(event: LoggedFailure): Evidence {
  const { signature, lines } = event;
  const summary = loggedText(event);
  return { subject: `log: ${signature}`, kind: "crash", summary, details: lines, failures: [loggedWith(signature)] };
}

export function uncheckedLogDoubt(reason: string): Doubt {
  return { cause: "log-unchecked", text: `the logs were not checked in full: ${reason}` };
}

/** A helper may have nothing to say, but it may also log to a file, which is not searched. */
export function emptyLogWarnings(events: readonly RunEvent[]): readonly Evidence[] {
  return events
    .filter((event) => event.kind === "log-empty")
    .map((event) => ({ subject: `log of ${event.role}`, kind: "warning", summary: emptyLogText(event) }));
}

/** The failures, doubts and warnings in the logs of a target that is tested without a run's verdict. */
export function evidenceOfLogs(target: string, events: readonly RunEvent[]): readonly Evidence[] {
  const failures = loggedFailures(events).map(loggedEvidence);
  const doubts = events
    .flatMap((event) => (event.kind === "log-unchecked" ? uncheckedLogDoubt(event.reason) : []))
    .map(({ cause, text }): Evidence => ({ subject: target, kind: "inconclusive", cause, summary: text }));
  return [...failures, ...doubts, ...emptyLogWarnings(events)].map((one) =>
    withPrefix(target, { ...one, subject: target }),
  );
}
