import type { FaultKind } from "../fault.ts";
import { Operator, type Repeated, repeated } from "../members/operator.ts";

/** What its user has no right to use. */
const PASSWORD = "faultline";

/**
 * Each change makes whoever has logged in do so again, for every request carries the number of the change that it knew: members that count
 * these differently apply different requests (etcd-io/etcd 11651).
 */
export const CHANGE_USERS: FaultKind<Repeated> = {
  name: "change-users",
  description:
    "Adds a user and removes it again, through one member after the other: everybody else has to log in again.",
  settings: repeated,
  minMembers: () => 1,
  async inject({ everyMs }, context) {
    const operator = new Operator(context);
    let added = 0;
    const description = `a user is added and removed again every ${everyMs} ms`;
    return operator.keepDoing("change", everyMs, description, async (member) => {
      const { auth } = operator.at(member);
      const name = `${context.name}-${added++}`;
      await auth.addUser({ name, password: PASSWORD });
      await auth.deleteUser(name);
    });
  },
};
