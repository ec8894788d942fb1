/** Cuts links at the proxies, and verifies the cut from the proxies' traffic counters. */

import { z } from "zod";
import type { ToxicSettings } from "../../../toxiproxy/client.ts";
import type { TrafficJson } from "../../../toxiproxy/traffic.ts";
import type { ActiveFault, FaultContext } from "../fault.ts";
import { hold, type Release } from "../holds.ts";
import { Blackhole } from "./blackhole.ts";
import { flap } from "./flap.ts";
import { type WhyUnused, watchLinkUse } from "./link-use.ts";
import { type DirectedLink, endsText, linksIn, proxiesOf } from "./links.ts";
import { probeLinks } from "./probe-link.ts";
import { type PlacedToxic, putToxics, removeToxics } from "./toxics.ts";

/** How a cut link behaves. */
export const CUT_MODES = ["drop", "reject", "reset", "truncate", "blackhole"] as const;
export type CutMode = (typeof CUT_MODES)[number];
/** The modes that a proxy can produce. */
type ProxyMode = Exclude<CutMode, "blackhole">;

export const CUT_MODES_TEXT =
  "`drop`: data is silently discarded. `reject`: connections are refused. `reset`: connections are reset when data is sent. `truncate`: each connection is closed in the middle of a message. `blackhole`: [packets are dropped](#blackholes), so nothing is acknowledged.";

/** A blackhole needs a network namespace, so a nemesis never chooses one. */
export const cutModes: z.ZodType<CutMode> = z
  .enum(CUT_MODES)
  .meta({ examples: ["drop", "reject", "reset", "truncate"] });

export const cutMode: z.ZodOptional<z.ZodType<CutMode>> = cutModes
  .optional()
  .describe(`${CUT_MODES_TEXT} Default: \`drop\`.`);

/** The suffix that names the mode in a fault's description. */
export function cutModeText(as: CutMode): string {
  return ` (${as})`;
}

/** Implements `FaultKind.dropsPackets` for the faults that have the setting `as`. */
export function isBlackhole({ as }: { readonly as?: CutMode | undefined }): boolean {
  return as === "blackhole";
}

/** Cuts links in the given mode. `open` is as for `Cut`: a blackhole has no direction. */
export function cutOf(
  context: FaultContext,
  as: CutMode,
  links: readonly DirectedLink[],
  open: readonly DirectedLink[] = [],
): Cut | Blackhole {
  return as === "blackhole" ? new Blackhole(context, links) : new Cut(context, as, links, open);
}

/** Bytes that a connection carries before it is truncated: past the HTTP/2 and peer handshakes, and into a message. */
const TRUNCATE_BYTES = { min: 200, max: 3000 } as const;

type Traffic = Readonly<Record<string, TrafficJson>>;

/**
 * A set of blocked links. The proxies' counters verify it immediately, however short it is. Healing closes the
 * connections that dropped data, so that members redial instead of continuing a stream with a gap.
 */
export class Cut {
  readonly #context: FaultContext;
  readonly #as: ProxyMode;
  readonly #links: readonly DirectedLink[];
  /** The links that must keep working: the reverse direction of a one-way cut. */
  readonly #open: readonly DirectedLink[];
  readonly #toxic: ToxicSettings | null;
  #before: Traffic | null = null;
  #placed: Traffic | null = null;
  #isPlaced = false;
  /** Whether the undo step has been registered. */
  #hasUndo = false;
  /** In `reject` mode: re-enables the proxies that no other fault keeps disabled. */
  #reopen: Release | null = null;
  #whyUnused: WhyUnused | null = null;
  #heldBytes = 0;
  #leakedBytes = 0;
  #openBytes = 0;
  #connections = 0;

  constructor(
    context: FaultContext,
    as: ProxyMode,
    links: readonly DirectedLink[],
    open: readonly DirectedLink[] = [],
  ) {
    this.#context = context;
    this.#as = as;
    this.#links = linksIn(context.cluster, links);
    this.#open = linksIn(context.cluster, open);
    const { min, max } = TRUNCATE_BYTES;
    const bytes = as === "truncate" ? min + context.prng.below(max - min) : 0;
    this.#toxic = toxicOf(as, bytes);
  }

  /** Applies the cut, or reapplies it after `lift`. It is removed when the fault is undone. */
  async place(): Promise<void> {
    const { toxiproxy, undo } = this.#context;
    // Both read the counters at once, because a fault with a trigger has only milliseconds.
    [this.#before, this.#whyUnused] = await Promise.all([
      toxiproxy.traffic(),
      this.#whyUnused ?? watchLinkUse(this.#links, this.#context),
    ]);
    if (!this.#hasUndo) undo(() => this.#remove());
    this.#hasUndo = true;
    this.#isPlaced = true;
    if (this.#toxic === null) await this.#close();
    else await putToxics(toxiproxy, this.#toxics(this.#toxic));
    this.#placed = await toxiproxy.traffic();
  }

  /** Removes the cut temporarily, for flapping. */
  async lift(): Promise<void> {
    await this.#count();
    this.#isPlaced = false;
    await this.#remove();
  }

  /**
   * Called just before healing. Returns null if the cut blocked traffic and leaked none, the reason if not, and
   * undefined if the proxy cannot tell.
   */
  async verify(): Promise<string | null | undefined> {
    if (this.#placed === null) return await this.#verifyConfigured();
    const unused = (await this.#whyUnused?.()) ?? null;
    if (unused !== null) return unused;
    // The metrics are of the store's own traffic, so they precede the probe.
    const own = this.#since(this.#isPlaced ? await this.#context.toxiproxy.traffic() : null);
    const { metric } = this.#context;
    const heldBytes = this.#heldBytes + own.held;
    if (heldBytes > 0) metric({ name: "held back", value: heldBytes, unit: "bytes" });
    metric({ name: "connections cut", value: this.#connections + own.connections, unit: "count" });
    if (this.#isPlaced) {
      const hasEvidence = own.held + own.connections > 0 && (this.#open.length === 0 || own.open > 0);
      if (!hasEvidence) await probeLinks(proxiesOf(this.#links), this.#context.toxiproxy);
      await this.#count();
    }
    const between = endsText(this.#links);
    if (this.#as !== "truncate" && this.#leakedBytes > 0) return `${this.#leakedBytes} bytes leaked from ${between}`;
    if (this.#heldBytes === 0 && this.#connections === 0) return `there was no traffic to block from ${between}`;
    if (this.#open.length > 0 && this.#openBytes === 0)
      return "no traffic passed in the reverse direction, which should be open";
    return null;
  }

  /** The `ActiveFault` hooks of this cut. With `everyMs` it flaps. */
  effect(everyMs: number | undefined): Pick<ActiveFault, "sustain" | "verifyAtEnd"> {
    const lasted = (): ReturnType<Cut["verify"]> => this.verify();
    if (everyMs === undefined) return { verifyAtEnd: lasted };
    const steps = { lift: () => this.lift(), place: () => this.place() };
    return { verifyAtEnd: lasted, sustain: (ended) => flap(everyMs, steps, ended) };
  }

  /**
   * Verification for Shopify's Toxiproxy, which has no counters for open connections: checks that the toxics are still
   * in place. It cannot tell whether a connection was truncated.
   */
  async #verifyConfigured(): Promise<string | null | undefined> {
    if (this.#as === "truncate") return undefined;
    if (!this.#isPlaced) return null;
    const { toxiproxy } = this.#context;
    const toxic = this.#toxic;
    const ours = toxic === null ? [] : this.#toxics(toxic);
    const proxies = proxiesOf(this.#links);
    for (const { name, enabled } of await toxiproxy.proxies()) {
      if (!proxies.includes(name)) continue;
      const there = await toxiproxy.toxics(name);
      const isCut =
        toxic === null ? !enabled : ours.every((each) => each.proxy !== name || there.includes(each.toxic.name));
      if (!isCut) return `${name} was no longer blocking traffic`;
    }
    return null;
  }

  async #count(): Promise<void> {
    const { held, leaked, open, connections } = this.#since(await this.#context.toxiproxy.traffic());
    this.#heldBytes += held;
    this.#leakedBytes += leaked;
    this.#openBytes += open;
    this.#connections += connections;
  }

  #since(now: Traffic | null): { held: number; leaked: number; open: number; connections: number } {
    const [before, placed] = [this.#before, this.#placed];
    if (now === null || before === null || placed === null) return { held: 0, leaked: 0, open: 0, connections: 0 };
    const grown = (links: readonly DirectedLink[], count: "receivedBytes" | "sentBytes"): number =>
      links.reduce(
        (sum, { proxy, stream }) => sum + (now[proxy]?.[stream][count] ?? 0) - (placed[proxy]?.[stream][count] ?? 0),
        0,
      );
    const leaked = grown(this.#links, "sentBytes");
    // Under `drop`, connections that are still open count as cut: healing closes them.
    const isDropping = this.#as === "drop";
    const ended = (proxy: string): number =>
      (now[proxy]?.closed ?? 0) + (isDropping ? (now[proxy]?.open ?? 0) : 0) - (before[proxy]?.closed ?? 0);
    const connections = proxiesOf(this.#links).reduce((sum, proxy) => sum + ended(proxy), 0);
    return {
      held: Math.max(0, grown(this.#links, "receivedBytes") - leaked),
      leaked,
      open: grown(this.#open, "sentBytes"),
      connections: isDropping && grown(this.#links, "receivedBytes") === 0 ? 0 : connections,
    };
  }

  #toxics(toxic: ToxicSettings): readonly PlacedToxic[] {
    const { name } = this.#context;
    return this.#links.map(({ proxy, stream }) => {
      return { proxy, toxic: { ...toxic, name: `${name}-${stream}`, stream, toxicity: 1 } };
    });
  }

  async #remove(): Promise<void> {
    if (this.#toxic === null) await this.#reopen?.();
    else await removeToxics(this.#context.toxiproxy, this.#toxics(this.#toxic));
  }

  async #close(): Promise<void> {
    const { cluster, toxiproxy } = this.#context;
    const proxies = proxiesOf(this.#links);
    this.#reopen = await hold(
      cluster,
      proxies,
      "closed",
      async (proxy) => void (await toxiproxy.setEnabled(proxy, true)),
    );
    await Promise.all(proxies.map((proxy) => toxiproxy.setEnabled(proxy, false)));
  }
}

function toxicOf(as: ProxyMode, bytes: number): ToxicSettings | null {
  switch (as) {
    case "drop":
      return { type: "timeout", attributes: { timeout: 0 } };
    case "reset":
      return { type: "reset_peer", attributes: { timeout: 0 } };
    case "truncate":
      return { type: "limit_data", attributes: { bytes } };
    case "reject":
      return null;
  }
}
