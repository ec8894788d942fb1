/** Checks that a run which is meant to watch restarts has seen one. */

import { Operations } from "../history/operations.ts";
import { isDisconnection } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { WHOLE_HISTORY } from "./epochs/epoch.ts";
import { Findings } from "./findings.ts";
import type { CheckKind } from "./kind.ts";

/** What an `observed` event stores for a member whose process is known. */
const [REPLACED, KEPT] = ["restarted", "not restarted"];
const ADVICE =
  "Restart the members after the run has printed that its phase begins, and choose a `--duration` that outlasts the restarts.";

/**
 * A run that misses another tool's maintenance passes every other check. This one cannot fail: it is inconclusive
 * unless a member's process was replaced. If a member does not tell when its process started, a lost connection counts.
 */
export const RESTARTED: CheckKind = {
  name: "restarted",
  label: "Restarts",
  description:
    "A member restarted during the run or, if it has no `/metrics`, lost its connections. Otherwise the run is INCONCLUSIVE.",
  whenEmpty: "No member restarted during the run",
  isOnRequest: true,
  needsEvents: true,
  checksEpochs: true,
  check({ operations, watchers, events }, { epoch = WHOLE_HISTORY }) {
    const disconnected = new Set((epoch.carried ?? []) as readonly string[]);
    const all = Operations.of(operations);
    for (let row = 0; row < all.length; row++)
      if (!all.isOk(row) && isDisconnection(all.reason(row)))
        disconnected.add(all.texts.members.text(all.member.get(row)));
    for (const { member, what, reason } of watchers)
      if (what === "closed" && isDisconnection(reason)) disconnected.add(member);
    epoch.carry([...disconnected]);

    const last = events.filter((event) => event.kind === "observed").findLast(({ check }) => check === RESTARTED.name);
    const those = (state: string | null): readonly string[] =>
      Object.entries(last?.members ?? {}).flatMap(([name, own]) => (own === state ? name : []));
    const restarted = those(REPLACED);
    const lost = those(null).filter((name) => disconnected.has(name));
    const others = [...those(KEPT), ...those(null).filter((name) => !disconnected.has(name))];
    const clauses = [
      [restarted, "Restarted"],
      [lost, "Without /metrics, but with lost connections"],
      [others, "Not restarted"],
    ] as const;
    const summary = clauses.flatMap(([names, state]) => (names.length === 0 ? [] : `${state}: ${names.join(", ")}.`));
    const result = new Findings().result(RESTARTED, restarted.length + lost.length, "valid", summary.join(" "));
    return result.verdict === "valid" ? result : { ...result, advice: ADVICE };
  },
};

/** The event that the check reads. `restarts` has null for a member that does not tell when its process started. */
export function restartsEvent(restarts: Readonly<Record<string, boolean | null>>, atNs: number): RunEvent {
  const states = Object.entries(restarts).map(
    ([name, hasRestarted]) => [name, hasRestarted === null ? null : hasRestarted ? REPLACED : KEPT] as const,
  );
  const text = `processes: ${states.map(([name, state]) => `${name} ${state ?? "unknown"}`).join("; ")}`;
  return { atNs, kind: "observed", check: RESTARTED.name, members: Object.fromEntries(states), text };
}
