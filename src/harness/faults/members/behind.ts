/** Advances the Raft log while a member is away, so that it can catch up only by snapshot. */

import { noOpTxn } from "../../cluster/probe.ts";
import type { FaultContext } from "../fault.ts";
import type { Operator } from "./operator.ts";

const WRITERS = 64;
const WRITE_TIMEOUT_MS = 5000;

/**
 * Appends transactions that change nothing, so that the checks still know every revision. Resolves with their number.
 * Rejects if `performance.now()` passes `untilMs` first.
 */
export async function appendEntries(
  operator: Operator,
  members: readonly string[],
  behind: number,
  untilMs: number,
  { interrupted }: FaultContext,
): Promise<number> {
  let written = 0;
  let reason = "";
  const write = async (_: unknown, writer: number): Promise<void> => {
    const { kv } = operator.at(members[writer % members.length] ?? "");
    while (written < behind && !interrupted.aborted) {
      if (performance.now() > untilMs) throw new Error(`the other members appended only ${written} entries: ${reason}`);
      await kv.txn(noOpTxn(0), { timeoutMs: WRITE_TIMEOUT_MS }).then(
        () => written++,
        (error: Error) => (reason = error.message),
      );
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  return written;
}
