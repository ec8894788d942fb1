/** The `costly-txn` mutant: a correct server that wastes CPU on each writing transaction that a client sends to it. */
import { withMethods } from "../base/with-methods.ts";
import { isReadOnlyTxn } from "../etcd/apply/txn.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { burnMicros } from "./burn.ts";

/** This can hide in the cost of a lone transaction, but not in that of one which shares its syncs and messages. */
const WASTED_MICROS = 1000;

export function costlyTxn(nowMicros: () => number): MutationHooks {
  return {
    requests: (requests) =>
      withMethods(requests, {
        txn(request, ...rest) {
          if (!isReadOnlyTxn(request)) burnMicros(WASTED_MICROS, nowMicros);
          return requests.txn(request, ...rest);
        },
      }),
  };
}
