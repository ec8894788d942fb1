/** Adds and removes sets of Toxiproxy toxics. */
import type { ToxicSpec, ToxiproxyClient } from "../../../toxiproxy/client.ts";
import type { FaultContext } from "../fault.ts";

export interface PlacedToxic {
  /** The proxy's name, from `peerProxy` or `clientProxy`. */
  readonly proxy: string;
  readonly toxic: ToxicSpec;
}

/** Adds the toxics, and registers their removal as an undo step. */
export async function addToxics(
  { toxiproxy, undo }: Pick<FaultContext, "toxiproxy" | "undo">,
  placed: readonly PlacedToxic[],
): Promise<void> {
  undo(() => removeToxics(toxiproxy, placed));
  await putToxics(toxiproxy, placed);
}

/** Adds the toxics without registering an undo step. */
export async function putToxics(toxiproxy: ToxiproxyClient, placed: readonly PlacedToxic[]): Promise<void> {
  await all(placed.map(({ proxy, toxic }) => toxiproxy.addToxic(proxy, toxic)));
}

/** Removes the toxics. A toxic that is already gone is not an error. */
export async function removeToxics(toxiproxy: ToxiproxyClient, placed: readonly PlacedToxic[]): Promise<void> {
  await all(placed.map(({ proxy, toxic }) => toxiproxy.removeToxic(proxy, toxic.name)));
}

/** Waits for all requests before rejecting with the first failure, so that no toxic is added after its removal. */
async function all(requests: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(requests)) if (result.status === "rejected") throw result.reason;
}
