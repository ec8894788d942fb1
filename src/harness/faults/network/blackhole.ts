/**
 * `as: blackhole`: drops the packets of links in the kernel. A proxy that discards data still acknowledges it, so both
 * ends see a live connection. Here neither gets an acknowledgement or a reset, as when a host has lost power.
 */
import { getOrAdd } from "../../../base/get-or-add.ts";
import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import type { ConnectionPorts } from "../../../toxiproxy/connection.ts";
import { type AppCluster, isAppCluster } from "../../apps/cluster/applications.ts";
import { isMember, type LaunchedCluster } from "../../cluster/cluster.ts";
import { clientProxy, peerProxy } from "../../cluster/proxies.ts";
import { RuleTable } from "../../host/nftables.ts";
import type { ActiveFault, FaultContext } from "../fault.ts";
import { Backoff } from "./backoff.ts";
import { flap } from "./flap.ts";
import { type WhyUnused, watchLinkUse } from "./link-use.ts";
import { type DirectedLink, endsText, linksIn, proxiesOf } from "./links.ts";
import { probeLinks } from "./probe-link.ts";

/** Marks the packets to drop. The value is arbitrary. */
const MARK = 0x666c74;

/** Each cluster's backoffs, by proxy. */
const BACKOFFS = new WeakMap<LaunchedCluster, Map<string, Backoff>>();

/** The ports at the two ends of a connection on loopback. */
type PortPair = readonly [number, number];

/**
 * The rules for all connections to the listeners at `ports`, and for the set `connections`. Packets are selected as
 * they leave, when a redirected one has the proxy's port in both directions. They are dropped as they arrive, because
 * a sender learns of a drop in its own output. Each fault thereby counts its packets, even if another one drops them.
 */
function dropRules(ports: readonly number[]): readonly string[] {
  const select = (match: string): string => `${match} counter name dropped meta mark set ${MARK}`;
  return [
    "counter dropped {}",
    `set listeners { type inet_service; elements = { ${ports.join(", ")} }; }`,
    "set connections { type inet_service . inet_service; }",
    "chain output {",
    "type filter hook output priority 0",
    select("tcp dport @listeners"),
    select("tcp sport @listeners"),
    select("tcp sport . tcp dport @connections"),
    select("tcp dport . tcp sport @connections"),
    "}",
    "chain input {",
    "type filter hook input priority 0",
    `meta mark ${MARK} drop`,
    "}",
  ];
}

/** A set of links that lose every packet, in both directions and on both sides of their proxies. */
export class Blackhole {
  readonly #context: FaultContext;
  readonly #links: readonly DirectedLink[];
  readonly #proxies: readonly string[];
  #table: RuleTable | null = null;
  #whyUnused: WhyUnused | null = null;
  /** The packets that the tables of earlier flaps have counted. */
  #earlierPackets = 0;
  #silenceMs: number | null = null;

  constructor(context: FaultContext, links: readonly DirectedLink[]) {
    this.#context = context;
    this.#links = linksIn(context.cluster, links);
    this.#proxies = proxiesOf(this.#links);
  }

  /** Starts to drop packets, until the fault is undone. */
  async place(): Promise<void> {
    const { cluster, undo } = this.#context;
    this.#whyUnused = await watchLinkUse(this.#links, this.#context);
    const byProxy = getOrAdd(BACKOFFS, cluster, () => new Map<string, Backoff>());
    const backoffs = this.#proxies.map((proxy) => getOrAdd(byProxy, proxy, () => new Backoff()));
    for (const backoff of backoffs) backoff.dropBegan(performance.now());
    undo(async () => {
      await this.#removeRules();
      this.#silenceMs ??= Math.max(0, ...backoffs.map((backoff) => backoff.dropEnded(performance.now())));
    });
    await this.#addRules();
  }

  /** The `ActiveFault` hooks of this blackhole. With `everyMs` it flaps. */
  effect(everyMs: number | undefined): Pick<ActiveFault, "sustain" | "verifyAtEnd" | "silenceMs"> {
    const hooks = { verifyAtEnd: () => this.#verify(), silenceMs: () => this.#silenceMs ?? 0 };
    if (everyMs === undefined) return hooks;
    const lift = async (): Promise<void> => {
      this.#earlierPackets = await this.#droppedPackets();
      await this.#removeRules();
    };
    return { ...hooks, sustain: (ended) => flap(everyMs, { lift, place: () => this.#addRules() }, ended) };
  }

  /** The listeners come first: once they are cut off, the proxies open no connections that the rules would miss. */
  async #addRules(): Promise<void> {
    const { cluster, toxiproxy } = this.#context;
    const proxies = (await toxiproxy.proxies()).filter(({ name }) => this.#proxies.includes(name));
    const appLinks = isAppCluster(cluster) ? appLinksOf(cluster, this.#links) : [];
    const listeners = [
      ...proxies.map(({ listen }) => Number(listen.slice(listen.lastIndexOf(":") + 1))),
      ...appLinks.flatMap(({ gateway }) => gateway().port ?? []),
    ];
    const table = await RuleTable.create("blackhole", dropRules(listeners));
    this.#table = table;

    const open = await toxiproxy.connections();
    const pairs = this.#proxies.flatMap((proxy) => (open[proxy] ?? []).map(upstreamPair));
    if (isAppCluster(cluster)) {
      const ofStore = await new ToxiproxyClient(cluster.storeProxyUrl).connections();
      for (const { instance, member, gateway } of appLinks) {
        const sourcePorts = new Set(open[peerProxy(instance, member)]?.map(({ sourcePort }) => sourcePort));
        const continued = (ofStore[clientProxy(member)] ?? []).filter(({ clientPort }) => sourcePorts.has(clientPort));
        pairs.push(...gateway().connections, ...continued.map(upstreamPair));
      }
    }
    const elements = pairs.map((pair) => pair.join(" . "));
    await table.addElements("connections", elements);
  }

  async #removeRules(): Promise<void> {
    await this.#table?.remove();
    this.#table = null;
  }

  async #droppedPackets(): Promise<number> {
    return this.#earlierPackets + ((await this.#table?.packets("dropped")) ?? 0);
  }

  /** Returns null if the rules have dropped packets on links that the store uses, and otherwise the reason. */
  async #verify(): Promise<string | null> {
    const { metric, toxiproxy } = this.#context;
    // The metric is of the store's own traffic, so it precedes the probe.
    const own = await this.#droppedPackets();
    const unused = (await this.#whyUnused?.(own > 0)) ?? null;
    if (unused !== null) return unused;
    metric({ name: "packets dropped", value: own, unit: "count" });
    if (own > 0) return null;
    if (this.#table !== null) await probeLinks(this.#proxies, toxiproxy);
    return (await this.#droppedPackets()) > 0 ? null : `there were no packets to drop from ${endsText(this.#links)}`;
  }
}

function upstreamPair({ sourcePort, upstreamPort }: ConnectionPorts): PortPair {
  return [sourcePort, upstreamPort];
}

/** An instance's link has a gateway before its proxy, and the member's client proxy behind it. */
function appLinksOf(cluster: AppCluster, links: readonly DirectedLink[]) {
  return links
    .filter(({ stream, from }) => stream === "upstream" && isMember(cluster, from))
    .map(({ from: instance, to: member }) => ({
      instance,
      member,
      gateway: () => cluster.gatewayOf(instance, member),
    }));
}
