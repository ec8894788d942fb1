/**
 * Breaks a snapshot transfer. The evidence comes from the sender's metrics, because a Go member serves none until it
 * has caught up: the transfer was in flight just before, and is counted as failed afterwards.
 */

import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { peerProxy } from "../../cluster/proxies.ts";
import type { FaultContext } from "../fault.ts";
import { hold } from "../holds.ts";
import { keepDown } from "./down.ts";
import { requireMembers } from "./lost.ts";
import { readTransfers } from "./snapshot-counters.ts";

export const TRANSFER_INTERRUPTIONS = ["receiver", "connection"] as const;
export type TransferInterruption = (typeof TRANSFER_INTERRUPTIONS)[number];

const POLL_MS = 50;
const START_TIMEOUT_MS = 30_000;
const FAILURE_TIMEOUT_MS = 10_000;

/** Breaks the next transfer to `receiver` once it has lasted `afterMs`. Resolves with whether that was observed. */
export async function interruptTransfer(
  receiver: string,
  how: TransferInterruption,
  afterMs: number,
  context: FaultContext,
): Promise<boolean> {
  const { cluster, interrupted, log } = context;
  const polling = { clock: nodeClock, intervalMs: POLL_MS, signal: interrupted };
  const start = await pollUntil(() => findSender(receiver, context), { ...polling, timeoutMs: START_TIMEOUT_MS });
  const sender = start?.sender ?? null;
  if (sender === null) return false;
  await delay(afterMs, undefined, { signal: interrupted }).catch(() => undefined);
  const before = await readTransfers(cluster, sender, receiver);
  if (before === null || before.inFlight === 0) return false;
  if (how === "receiver") await killAndStart(receiver, context);
  else await closeConnections(peerProxy(sender, receiver), context);
  const hasFailed = async (): Promise<boolean> => {
    requireMembers(cluster, [sender]);
    return ((await readTransfers(cluster, sender, receiver))?.failed ?? 0) > before.failed;
  };
  if (!(await pollUntil(hasFailed, { ...polling, timeoutMs: FAILURE_TIMEOUT_MS }))) return false;
  log(`the snapshot transfer from ${sender} to ${receiver} has lost its ${how}`);
  return true;
}

/** Resolves with null while a transfer may still begin, and without a sender if `receiver` has caught up. */
async function findSender(
  receiver: string,
  { cluster }: FaultContext,
): Promise<{ readonly sender: string | null } | null> {
  requireMembers(cluster, [receiver]);
  for (const { name } of cluster.members)
    if (name !== receiver && ((await readTransfers(cluster, name, receiver))?.inFlight ?? 0) > 0)
      return { sender: name };
  return (await cluster.servesLinearizable(receiver, POLL_MS)) ? { sender: null } : null;
}

async function killAndStart(member: string, { cluster, undo }: FaultContext): Promise<void> {
  const start = await keepDown(cluster, [member]);
  undo(start);
  await cluster.kill(member);
  await start();
}

async function closeConnections(proxy: string, { cluster, toxiproxy, undo }: FaultContext): Promise<void> {
  const reopen = await hold(cluster, [proxy], "closed", async () => void (await toxiproxy.setEnabled(proxy, true)));
  undo(reopen);
  await toxiproxy.setEnabled(proxy, false);
  await reopen();
}
