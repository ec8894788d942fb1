import { z } from "zod";
import type { ToxicSettings } from "../../../toxiproxy/client.ts";
import type { TrafficJson } from "../../../toxiproxy/traffic.ts";
import type { ActiveFault, FaultContext } from "../fault.ts";
import { hold, type Release } from "../holds.ts";
import { comeAndGo } from "./flap.ts";
import { type Line, proxiesOf } from "./links.ts";
import { knock } from "./probe-link.ts";
import { type PlacedToxic, putToxics, removeToxics } from "./toxics.ts";

/** How a line that is cut looks to whoever uses it. */
export const CUT_WAYS = ["silence", "refusal", "reset", "break"] as const;
export type CutWay = (typeof CUT_WAYS)[number];

export const CUT_WAYS_TEXT =
  "Nothing comes back; or connections are refused; or they are reset whenever something is sent; or each of them ends in the middle of a message.";

export const cutWay: z.ZodOptional<z.ZodEnum<{ readonly [Way in CutWay]: Way }>> = z
  .enum(CUT_WAYS)
  .optional()
  .describe(`\`silence\` by itself. ${CUT_WAYS_TEXT}`);

/** Bytes that a connection carries before it breaks: with the greetings of HTTP/2 and of members over, and a message begun. */
const BREAK_BYTES = { least: 200, most: 3000 } as const;

type Traffic = Readonly<Record<string, TrafficJson>>;

/**
 * Lines that carry nothing, and what the proxies counted meanwhile: that is known at once, however short the cut is. Healing ends the
 * connections that were silent, so that members dial anew instead of going on with a hole.
 */
export class Cut {
  readonly #context: FaultContext;
  readonly #as: CutWay;
  readonly #lines: readonly Line[];
  /** Must go on: the other way of one-way cuts. */
  readonly #open: readonly Line[];
  readonly #toxic: ToxicSettings | null;
  #before: Traffic | null = null;
  #placed: Traffic | null = null;
  #isPlaced = false;
  /** To those who undo the fault. */
  #isKnown = false;
  /** Of a refusal: opens the proxies that no other fault keeps closed. */
  #reopen: Release | null = null;
  #heldBytes = 0;
  #leakedBytes = 0;
  #openBytes = 0;
  #connections = 0;

  constructor(context: FaultContext, as: CutWay, lines: readonly Line[], open: readonly Line[] = []) {
    this.#context = context;
    this.#as = as;
    this.#lines = lines;
    this.#open = open;
    const { least, most } = BREAK_BYTES;
    const bytes = as === "break" ? least + context.prng.below(most - least) : 0;
    this.#toxic = toxicOf(as, bytes);
  }

  /** Makes it, also once more after `lift`. Undone with the fault. */
  async place(): Promise<void> {
    const { toxiproxy, undo } = this.#context;
    this.#before = await toxiproxy.traffic();
    if (!this.#isKnown) undo(() => this.#remove());
    this.#isKnown = true;
    this.#isPlaced = true;
    if (this.#toxic === null) await this.#close();
    else await putToxics(toxiproxy, this.#toxics(this.#toxic));
    this.#placed = await toxiproxy.traffic();
  }

  /** Ends it for a while. */
  async lift(): Promise<void> {
    await this.#count();
    this.#isPlaced = false;
    await this.#remove();
  }

  /** While it is there for the last time: null when it held something back and let nothing through; undefined: the proxy does not say. */
  async prove(): Promise<string | null | undefined> {
    if (this.#placed === null) return await this.#stands();
    if (this.#isPlaced) {
      if (!(await this.#isFelt())) await knock(proxiesOf(this.#lines), this.#context.toxiproxy);
      await this.#count();
    }
    const { metric: figure } = this.#context;
    if (this.#heldBytes > 0) figure({ name: "held back", value: this.#heldBytes, unit: "bytes" });
    figure({ name: "connections cut", value: this.#connections, unit: "count" });
    const between = [...new Set(this.#lines.map(({ from, to }) => `${from} to ${to}`))].join(", ");
    if (this.#as !== "break" && this.#leakedBytes > 0) return `${this.#leakedBytes} bytes passed from ${between}`;
    if (this.#heldBytes === 0 && this.#connections === 0)
      return `nothing was sent from ${between} that it could keep back`;
    if (this.#open.length > 0 && this.#openBytes === 0) return "nothing came the other way, which should be open";
    return null;
  }

  /** What it does while it lasts, and what it says at its end. */
  effect(everyMs: number | undefined): Pick<ActiveFault, "sustain" | "verifyAtEnd"> {
    const lasted = (): ReturnType<Cut["prove"]> => this.prove();
    if (everyMs === undefined) return { verifyAtEnd: lasted };
    const steps = { lift: () => this.lift(), place: () => this.place() };
    return { verifyAtEnd: lasted, sustain: (ended) => comeAndGo(everyMs, steps, ended) };
  }

  /** The real server counts nothing while connections are open, but says what stands on its lines. Whether a break came about it does not. */
  async #stands(): Promise<string | null | undefined> {
    if (this.#as === "break") return undefined;
    if (!this.#isPlaced) return null;
    const { toxiproxy } = this.#context;
    const toxic = this.#toxic;
    const ours = toxic === null ? [] : this.#toxics(toxic);
    const proxies = proxiesOf(this.#lines);
    for (const { name, enabled } of await toxiproxy.proxies()) {
      if (!proxies.includes(name)) continue;
      const there = await toxiproxy.toxics(name);
      const isCut =
        toxic === null ? !enabled : ours.every((each) => each.proxy !== name || there.includes(each.toxic.name));
      if (!isCut) return `${name} no longer kept anything back`;
    }
    return null;
  }

  /** Whether all that `prove` wants has been seen by now. */
  async #isFelt(): Promise<boolean> {
    const now = await this.#context.toxiproxy.traffic();
    const { held, open, connections } = this.#since(now);
    return held + connections > 0 && (this.#open.length === 0 || open > 0);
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
    const grown = (lines: readonly Line[], count: "receivedBytes" | "sentBytes"): number =>
      lines.reduce(
        (sum, { proxy, stream }) => sum + (now[proxy]?.[stream][count] ?? 0) - (placed[proxy]?.[stream][count] ?? 0),
        0,
      );
    const leaked = grown(this.#lines, "sentBytes");
    // Connections that hear nothing end when the cut does.
    const silent = this.#as === "silence";
    const ended = (proxy: string): number =>
      (now[proxy]?.closed ?? 0) + (silent ? (now[proxy]?.open ?? 0) : 0) - (before[proxy]?.closed ?? 0);
    const connections = proxiesOf(this.#lines).reduce((sum, proxy) => sum + ended(proxy), 0);
    return {
      held: Math.max(0, grown(this.#lines, "receivedBytes") - leaked),
      leaked,
      open: grown(this.#open, "sentBytes"),
      connections: silent && grown(this.#lines, "receivedBytes") === 0 ? 0 : connections,
    };
  }

  #toxics(toxic: ToxicSettings): readonly PlacedToxic[] {
    const { name } = this.#context;
    return this.#lines.map(({ proxy, stream }) => {
      return { proxy, toxic: { ...toxic, name: `${name}-${stream}`, stream, toxicity: 1 } };
    });
  }

  async #remove(): Promise<void> {
    if (this.#toxic === null) await this.#reopen?.();
    else await removeToxics(this.#context.toxiproxy, this.#toxics(this.#toxic));
  }

  async #close(): Promise<void> {
    const { cluster, toxiproxy } = this.#context;
    const proxies = proxiesOf(this.#lines);
    this.#reopen = await hold(
      cluster,
      proxies,
      "closed",
      async (proxy) => void (await toxiproxy.setEnabled(proxy, true)),
    );
    await Promise.all(proxies.map((proxy) => toxiproxy.setEnabled(proxy, false)));
  }
}

function toxicOf(as: CutWay, bytes: number): ToxicSettings | null {
  switch (as) {
    case "silence":
      return { type: "timeout", attributes: { timeout: 0 } };
    case "reset":
      return { type: "reset_peer", attributes: { timeout: 0 } };
    case "break":
      return { type: "limit_data", attributes: { bytes } };
    case "refusal":
      return null;
  }
}
