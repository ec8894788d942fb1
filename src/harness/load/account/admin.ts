/** Counts the requests of the faults' admin clients in the account. */
import type { ClientOptions } from "../../../client/client.ts";
import { ADMIN_CLIENT } from "../../model/account.ts";
import { isAdminRefusal } from "../../model/etcd-errors.ts";
import { Accountant, type AccountantOptions } from "./accountant.ts";
import { AccountedChannel } from "./channel.ts";

/** The `wrapChannel` of a client that talks only to `member`. `deadlineMs` is etcd's request timeout. */
export function accountedAsAdmin(
  member: string,
  options: Pick<AccountantOptions, "account" | "clock" | "nowNs" | "deadlineMs">,
): ClientOptions["wrapChannel"] {
  return (channel, { address }) => {
    const accountant = new Accountant({
      ...options,
      workload: ADMIN_CLIENT,
      members: [{ name: member, address }],
      mayProvokeErrors: true,
      expects: isAdminRefusal,
    });
    return new AccountedChannel(channel, accountant, address);
  };
}
