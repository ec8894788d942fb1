/** Checks that authorized users are never rejected and that all others always are. */

import { Operations } from "../history/operations.ts";
import { ETCD_MESSAGES, isDeniedInOtherWords } from "../model/etcd-errors.ts";
import { plural } from "../model/format.ts";
import { FINAL_PHASE } from "../model/history.ts";
import { isIdle } from "../model/plan.ts";
import type { HasTraits } from "../model/store-traits.ts";
import { exemptMembers } from "../policy/exempt.ts";
import { WHOLE_HISTORY } from "./epochs/epoch.ts";
import { Findings } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { checkAttempts, NO_ATTEMPTS, type PermissionsState } from "./permissions/attempts.ts";
import { isLacked } from "./permissions/lacked.ts";

interface Carried {
  readonly served: number;
  readonly violations: number;
  /** Absent in the epochs of earlier releases. */
  readonly permissions?: PermissionsState;
}

/**
 * etcd's authorization and authentication errors. The users of the operation mix are authorized for every key.
 */
const AUTH_ERRORS = [ETCD_MESSAGES.permissionDenied, ETCD_MESSAGES.authFailed] as const;
/** The results of the unauthenticated read, as an `observed` event stores them for each member. */
const SERVED = "served";
export const REFUSED = "refused";

/**
 * Users, roles and the auth setting are replicated state that was set up before the first request. So no member may
 * ever reject one of the plan's users or serve an unauthenticated linearizable read, even after a restart or on a new
 * disk.
 */
export const AUTH: CheckKind = {
  name: "auth",
  label: "Authentication",
  description:
    "Authorized requests are never rejected, and after the faults no member serves an unauthenticated client. With `api.permissions`, a request is denied exactly if its caller lacks a right that it needs.",
  whenEmpty: "No authenticated request succeeded",
  whyNotApplicable: ({ clients: { users = 0 } }) => (users > 0 ? null : "requires users (clients.users)"),
  // The requests of applications are not recorded.
  isIdle: ({ phases }) => phases.every(isIdle),
  needsEvents: true,
  checksEpochs: true,
  needsFinalReads: true,
  async observe(members) {
    const responses = Object.entries(await members.servesUnauthenticated()).map(
      ([name, serves]) => [name, serves === null ? null : serves ? SERVED : REFUSED] as const,
    );
    const texts = responses.map(([name, response]) => `${name} ${response ?? "no response"}`);
    return { members: Object.fromEntries(responses), text: `unauthenticated read: ${texts.join("; ")}` };
  },
  check({ header, operations, events, custom = [] }, { epoch = WHOLE_HISTORY }) {
    const earlier = (epoch.carried ?? { served: 0, violations: 0 }) as Carried;
    const findings = new Findings(events);
    const all = Operations.of(operations);
    const final = all.texts.phases.code(FINAL_PHASE);
    let { served } = earlier;
    for (let row = 0; row < all.length; row++) {
      if (all.isOk(row)) {
        if (all.phase.get(row) !== final) served++;
      } else if (isRejection(all.reason(row))) {
        const operation = all.record(row);
        findings.add(
          `${operation.member} rejected an authorized user: ${all.reason(row)}`,
          [operation],
          operation.endNs,
        );
      }
    }
    const observations = events.filter((event) => event.kind === "observed").filter(({ check }) => check === AUTH.name);
    for (const { members, atNs } of epoch.isLast ? observations : [])
      for (const [name, response] of Object.entries(members))
        if (response === SERVED) findings.add(`${name} served an unauthenticated client`, [], atNs);
    const permissions = checkAttempts(custom, earlier.permissions ?? NO_ATTEMPTS, epoch.settledNs, findings);
    const violations = earlier.violations + findings.total;
    epoch.carry({ served, violations, permissions });
    const isProbed = permissions.rights.length > 0;
    const violated = `${plural(violations, "access control violation")}.`;
    const last = observations.at(-1);
    // Only the `observed` event shows that auth was enabled. The history alone does not record that.
    if (last === undefined) {
      const rejected = `${plural(violations, "authorized request")} rejected.`;
      return findings.result(AUTH, 0, "missing-data", isProbed ? violated : rejected);
    }
    const exempt = exemptMembers(events, Object.keys(last.members));
    const required = Object.keys(last.members).filter((name) => !exempt.includes(name));
    const checked = served + permissions.served + permissions.denied;
    if (violations > 0) return findings.result(AUTH, checked, "valid", violated);

    const { doubts, notes } = untestedRights(permissions, header);
    if (doubts.length > 0) return findings.result(AUTH, checked, "missing-data", [...doubts, ...notes].join(" "));

    const undecided = required.filter((name) => last.members[name] !== REFUSED);
    const refused = `${plural(required.length - undecided.length, "member")} rejected an unauthenticated client`;
    const denied = isProbed ? `${plural(permissions.denied, "forbidden request")} denied; ` : "";
    const sentences = [
      `${plural(served + permissions.served, "authorized request")} served; ${denied}${refused}.`,
      ...notes,
      ...(undecided.length === 0
        ? []
        : [`${undecided.join(", ")} neither served nor denied the unauthenticated read.`]),
    ];
    const lacksData = undecided.length > 0 || (isProbed && (permissions.served === 0 || permissions.denied === 0));
    return findings.result(AUTH, checked, lacksData ? "missing-data" : "valid", sentences.join(" "));
  },
};

function isRejection(reason: string): boolean {
  return AUTH_ERRORS.some((error) => reason.includes(error)) || isDeniedInOtherWords(reason);
}

/** Sentences on the requests that the final sweep left undecided. Only `doubts` prevent a pass. */
function untestedRights(
  { unanswered, refused = [], unrecognized = {} }: PermissionsState,
  store: HasTraits,
): Readonly<Record<"doubts" | "notes", readonly string[]>> {
  const doubts: string[] = [];
  const suspects = Object.keys(unrecognized).filter((kind) => !isLacked(kind, store));
  if (suspects.length > 0) {
    const calls = suspects.map((kind) => `${kind} ("${unrecognized[kind]}")`).join(", ");
    doubts.push(
      `These calls may be unguarded, since a forbidden caller got the same unrecognized error as root: ${calls}.`,
    );
  }
  if (unanswered !== undefined)
    doubts.push(`No member responded to these requests, so their rights are untested: ${unanswered.join(", ")}.`);

  const others = refused.filter((kind) => !suspects.includes(kind));
  const note = `Refused for another reason, so their rights are untested: ${others.join(", ")}.`;
  return { doubts, notes: others.length === 0 ? [] : [note] };
}
