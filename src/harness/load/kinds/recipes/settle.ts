/** The end of the workload `recipes`: each client compares its views, and what all clients hold, with the store. */
import { type FinalEntry, RECIPES_ENTRY } from "../../../model/recipes.ts";
import { Pauses } from "../../pause.ts";
import {
  counterOf,
  HELD,
  isExpected,
  type RecipeClient,
  type RecipeContext,
  type RecipePlan,
  SERVICE,
  TOTAL,
} from "./client.ts";

/** How long after a TTL a difference may last. It covers replacing a connection that a fault left dead, 11 s. */
const SETTLE_MS = 15_000;
const POLL_MS = 100;
const LISTED_MAX = 20;

/**
 * Records a final entry for each client that reaches the store. The sessions stay open meanwhile, because revoking them
 * would remove a key that the library has left behind.
 */
export async function settle(
  clients: readonly RecipeClient[],
  plan: RecipePlan,
  context: RecipeContext,
): Promise<void> {
  const { clock, signal, nowNs } = context;
  const pauses = new Pauses(clock, signal);
  const patienceNs = (plan.ttlSeconds * 1000 + SETTLE_MS) * 1e6;
  const untilNs = nowNs() + patienceNs;
  const settleOne = async (client: RecipeClient): Promise<void> => {
    // A difference counts only if it has lasted for the whole time while the client could reach the store.
    for (let reachedNs: number | null = null; !signal.aborted; await pauses.wait(POLL_MS)) {
      const startNs = nowNs();
      try {
        // A new registration is a change that each view must still pick up.
        if (client.registration?.signal.aborted !== false) await client.register(signal);
        const entry = await compare(client, clients, signal);
        reachedNs ??= startNs;
        if (entry.orphans.length + entry.diverged.length === 0 || startNs - reachedNs >= patienceNs)
          return context.record(RECIPES_ENTRY, entry, startNs);
      } catch (error) {
        if (!isExpected(error, signal)) throw error;
        if (nowNs() >= untilNs || client.hasLostMembers()) return;
        reachedNs = null;
      }
    }
  };
  await Promise.all(clients.map(settleOne));
}

async function compare(client: RecipeClient, all: readonly RecipeClient[], signal: AbortSignal): Promise<FinalEntry> {
  const stored = new Map((await client.keys.list("", { signal })).map(({ key, value }) => [key, value]));
  const held = [...stored.keys()].filter((key) => key.startsWith(HELD));
  const wanted = new Set(all.map(({ registration }) => (registration?.signal.aborted ? null : registration?.key)));
  const [records, viewed] = [held.filter((key) => key.startsWith(SERVICE)), [...(client.service?.keys() ?? [])]];
  const diverged = [
    ...records.filter((key) => !viewed.includes(key)),
    ...viewed.filter((key) => !stored.has(key)),
    ...[...client.led].filter((name) => !held.some((key) => key.startsWith(`${HELD}${name}/`))),
  ];
  return {
    kind: "final",
    client: client.index,
    total: Number(stored.get(TOTAL) ?? 0),
    counters: all.map(({ index }) => Number(stored.get(counterOf(index)) ?? 0)),
    orphans: held.filter((key) => !wanted.has(key)).slice(0, LISTED_MAX),
    diverged: diverged.slice(0, LISTED_MAX),
  };
}
