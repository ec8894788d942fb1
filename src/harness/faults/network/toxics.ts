import type { ToxicSpec, ToxiproxyClient } from "../../../toxiproxy/client.ts";
import type { FaultContext } from "../fault.ts";

export interface PlacedToxic {
  /** By its name in network.ts. */
  readonly proxy: string;
  readonly toxic: ToxicSpec;
}

/** Puts them all on their proxies, until the fault is undone. */
export async function addToxics(
  { toxiproxy, undo }: Pick<FaultContext, "toxiproxy" | "undo">,
  placed: readonly PlacedToxic[],
): Promise<void> {
  undo(() => removeToxics(toxiproxy, placed));
  await putToxics(toxiproxy, placed);
}

/** The same once more, after they were removed for a while. */
export async function putToxics(toxiproxy: ToxiproxyClient, placed: readonly PlacedToxic[]): Promise<void> {
  await all(placed.map(({ proxy, toxic }) => toxiproxy.addToxic(proxy, toxic)));
}

/** Those that are gone already are fine. */
export async function removeToxics(toxiproxy: ToxiproxyClient, placed: readonly PlacedToxic[]): Promise<void> {
  await all(placed.map(({ proxy, toxic }) => toxiproxy.removeToxic(proxy, toxic.name)));
}

/** Waits for every one, so that no toxic comes after it was taken away, and rejects as the first that failed. */
async function all(requests: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(requests)) if (result.status === "rejected") throw result.reason;
}
