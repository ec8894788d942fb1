/** The Resumable watch guarantee. */
import { timestamp } from "../findings.ts";
import { type ChangeEvidence, evidenceOf, evidenceOfGap, expectedBetween, expectedGapsBetween } from "./expected.ts";
import { eventName, type WatchCheck } from "./model.ts";

/**
 * Resumable: a watch with a start revision receives everything from that revision on. It receives no event below it,
 * and its first event is the first matching change at or above it.
 */
export const resumable: WatchCheck = {
  name: "Resumable",
  check(session, known, report) {
    const { events } = known;
    const { from } = session;
    const [head] = session.events;
    if (from === null || head === undefined) return 0;
    let first = events.revision.get(head);
    for (const row of session.events) {
      const revision = events.revision.get(row);
      first = Math.min(first, revision);
      if (revision >= from) continue;
      const event = events.record(row);
      report(
        `received ${eventName(event)}, below its start at rev ${from}, at ${timestamp(event.atNs)}`,
        [],
        event.atNs,
      );
    }
    const miss = ({ text, operations }: ChangeEvidence): void => {
      const lack = `started at rev ${from} and first received rev ${first}, skipping ${text}`;
      report(lack, operations, events.atNs.get(head));
    };
    for (const change of expectedBetween(session, known, from, first - 1)) miss(evidenceOf(change, known));
    for (const gap of expectedGapsBetween(session, known, from, first - 1)) miss(evidenceOfGap(gap));
    return 1;
  },
};
