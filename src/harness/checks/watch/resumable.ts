import { moment } from "../findings.ts";
import { type Evidence, evidenceOf, evidenceOfGap, gapsOwedBetween, owedBetween } from "./expected.ts";
import { eventName, type WatchCheck } from "./model.ts";

/**
 * Resumable: a watch that names its start gets everything from there on. The first event is the first known change from the start
 * revision on that the watch selects: nothing below it is sent, and nothing between it and the first event is left out.
 */
export const resumable: WatchCheck = {
  name: "Resumable",
  judge(session, truth, wrong) {
    const { events } = truth;
    const { from } = session;
    const [head] = session.events;
    if (from === null || head === undefined) return 0;
    let first = events.revision.get(head);
    for (const row of session.events) {
      const revision = events.revision.get(row);
      first = Math.min(first, revision);
      if (revision >= from) continue;
      const event = events.record(row);
      wrong(`was sent ${eventName(event)}, below its start at rev ${from}, at ${moment(event.atNs)}`, [], event.atNs);
    }
    const miss = ({ text, operations }: Evidence): void => {
      const lack = `asked for everything from rev ${from} on, was first sent rev ${first}, but never sent ${text}`;
      wrong(lack, operations, events.atNs.get(head));
    };
    for (const change of owedBetween(session, truth, from, first - 1)) miss(evidenceOf(change, truth));
    for (const gap of gapsOwedBetween(session, truth, from, first - 1)) miss(evidenceOfGap(gap));
    return 1;
  },
};
