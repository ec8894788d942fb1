import { Operations } from "../history/operations.ts";
import { exemptMembers } from "../model/exempt.ts";
import { FINAL_PHASE } from "../model/history.ts";
import { count, Findings } from "./findings.ts";
import type { CheckKind } from "./kind.ts";

/** What etcd says to somebody who may not do what he asks, or is not the one he says he is. Everybody who is asked may, and is. */
const REFUSALS = [
  "etcdserver: permission denied",
  "etcdserver: authentication failed, invalid user ID or password",
] as const;
/** As an observation has it. */
const SERVED = "served";
const REFUSED = "refused";

/**
 * Users, their rights, and that anybody has to log in are part of the replicated state, and all of it was there before the first request. So no
 * member may refuse one of the plan's users at any time, nor serve a stranger's linearizable read: neither after a restart nor on a new disk.
 */
export const AUTH: CheckKind = {
  name: "auth",
  label: "Users",
  description:
    "Users are never refused what they may do, and in the end no member serves anybody who has not logged in.",
  whenEmpty: "No request of a user was answered",
  whyNotApplicable: ({ clients: { users = 0 } }) =>
    users > 0 ? null : "without users (clients.users) there is nothing to judge",
  needsEvents: true,
  needsFinalReads: true,
  async observe(members) {
    const said = Object.entries(await members.servesUnauthenticated()).map(
      ([name, serves]) => [name, serves === null ? null : serves ? SERVED : REFUSED] as const,
    );
    const texts = said.map(([name, answer]) => `${name} ${answer ?? "does not say"}`);
    return { members: Object.fromEntries(said), text: `somebody who has not logged in: ${texts.join("; ")}` };
  },
  check({ operations, events }) {
    const findings = new Findings();
    const all = Operations.of(operations);
    const final = all.texts.phases.code(FINAL_PHASE);
    let served = 0;
    for (let row = 0; row < all.length; row++) {
      if (all.isOk(row)) {
        if (all.phase.get(row) !== final) served++;
      } else if (REFUSALS.some((refusal) => all.reason(row).includes(refusal))) {
        const operation = all.record(row);
        findings.add(`${operation.member} refused a user who may: ${all.reason(row)}`, [operation], operation.endNs);
      }
    }
    const looks = events.filter((event) => event.kind === "observed").filter(({ check }) => check === AUTH.name);
    for (const { members, atNs } of looks)
      for (const [name, answer] of Object.entries(members))
        if (answer === SERVED) findings.add(`${name} served somebody who had not logged in`, [], atNs);
    const last = looks.at(-1);
    // Only who looks for strangers has users: a history by itself does not say.
    if (last === undefined)
      return findings.result(AUTH, 0, "unknown", `${count(findings.total, "request")} of users refused.`);
    const exempt = exemptMembers(events, Object.keys(last.members));
    const asked = Object.entries(last.members).flatMap(([name, answer]) => (exempt.includes(name) ? [] : [answer]));
    const refused = `${count(asked.filter((answer) => answer === REFUSED).length, "member")} refused a stranger`;
    const summary =
      findings.total > 0
        ? `${count(findings.total, "wrong answer")} about who may do what.`
        : `${count(served, "request")} of users were served; ${refused}.`;
    return findings.result(AUTH, served, asked.includes(null) ? "unknown" : "valid", summary);
  },
};
