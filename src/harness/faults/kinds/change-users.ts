/** The fault `change-users`: keeps changing the auth store under load. */

import { AdminSender } from "../admin/sender.ts";
import { FLOOR_TEXT } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import {
  drawOften,
  isOften,
  Operator,
  type RepeatSettings,
  repeatRanges,
  repeatSettings,
} from "../members/operator.ts";

/** The temporary user has no role, so its password protects nothing. */
const PASSWORD = "faultline";

/**
 * Each change raises the auth revision, which every request carries, and so has the requests in flight rejected.
 * Members that disagree on the auth revision apply different requests (etcd-io/etcd 11651).
 */
export const CHANGE_USERS: BuiltInFault<RepeatSettings> = {
  name: "change-users",
  description:
    "Repeatedly adds and deletes a user, through each member in turn, which invalidates every JWT and the requests in flight.",
  explains: `${FLOOR_TEXT}, and expired logins.`,
  settings: repeatSettings,
  clusterNeeds: ["api", "etcd-profile"],
  requiresWith: () => ["auth.users"],
  ranges: {
    ...repeatRanges(1.5, 50, 2000),
    activities: [{ name: "change of users", settings: drawOften, isIn: isOften, changesData: true }],
  },
  minMembers: () => 1,
  async inject({ everyMs }, context) {
    const operator = new Operator(context);
    const sender = new AdminSender(context, operator);
    let added = 0;
    const description = `a user is added and deleted every ${everyMs} ms`;
    const task = { what: "change", everyMs, description, rotation: operator.rotation("quorum") };
    const effect = operator.repeating(task, async (member) => {
      const name = `${context.name}-${added++}`;
      await sender.send(member, "UserAdd", ({ auth }, options) => auth.addUser({ name, password: PASSWORD }, options));
      await sender.send(member, "UserDelete", ({ auth }, options) => auth.deleteUser(name, options));
    });
    return { ...effect, consequence: { demands: "floor", errors: ["expired-login"] } };
  },
};
