/** The fault `latency`: adds delay, jitter or a bandwidth limit to links, and verifies it by round trips or traffic. */

import { z } from "zod";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { ToxicSettings } from "../../../toxiproxy/client.ts";
import { isAppCluster } from "../../apps/cluster/applications.ts";
import { optionalApp } from "../../apps/faults/instances.ts";
import { drawInstance, withSettings } from "../../apps/faults/ranges.ts";
import { isMember } from "../../cluster/cluster.ts";
import { LAGGING_CLIENT } from "../../model/activities.ts";
import { DELAY, type LinkFault } from "../../model/consequence.ts";
import { type Delay, isDelayFarOff, WHOLE_MILLISECONDS } from "../../model/delays.ts";
import type { FaultMetric } from "../../model/events.ts";
import { formatDuration } from "../../model/format.ts";
import { MEMBER_ROLES } from "../../model/plan.ts";
import { traitsOf } from "../../model/store-traits.ts";
import { isSiteChoice } from "../../model/topology.ts";
import { linkDuration, roundKeepingPositive } from "../../plan/duration.ts";
import { ELECTION_TIMEOUT_MS } from "../../plan/effective-settings.ts";
import { bytesPerSecond, type Draw, type Hold } from "../../plan/ranges.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault, FaultContext } from "../fault.ts";
import { wordMemberOrSite } from "../members/choose.ts";
import { delayToxic } from "../network/delay-toxics.ts";
import { every, flap, flapText } from "../network/flap.ts";
import { excessDelayMetric, readLinkDelay } from "../network/link-delay.ts";
import { watchLinkUse } from "../network/link-use.ts";
import { type DirectedLink, receiversOn } from "../network/links.ts";
import { watchTraffic } from "../network/probe-link.ts";
import { measureRoundTrips, type RoundTripProbe, type RoundTrips } from "../network/round-trips.ts";
import {
  isOneLink,
  type LinkSelection,
  membersNeeded,
  refineSelection,
  SELECTION_FIELDS,
  selectionErrors,
  selectLinks,
  whyNoSuchLink,
} from "../network/selection.ts";
import { addToxics, type PlacedToxic, putToxics, removeToxics } from "../network/toxics.ts";

const DELAY_MAX_MS = 10_000;
/** The highest bandwidth limit, in kilobytes per second: 10 Gbit/s. */
const KILOBYTES_MAX = 1_250_000;
/** Timeout for one probe, on top of what the delay adds to a quorum round. */
const PROBE_TIMEOUT_MS = 5000;
/** Timeout for the measurements before and after the fault. A partitioned member never responds. */
const BASELINE_TIMEOUT_MS = 1000;
/** A bandwidth probe is sized to occupy the link for this long, up to a request size that every etcd accepts. */
const TRANSFER_MS = 50;
const TRANSFER_MAX_BYTES = 1_000_000;
/**
 * The share of the expected transfer time that a probe must take. It is below 1, because Toxiproxy may still be
 * compensating for an earlier late timer.
 */
const TRANSFER_SHARE = 0.5;
const LINK_POLL_MS = 50;

export interface Latency extends LinkSelection, Delay {
  /** The bandwidth per connection and direction. Null: unlimited. */
  readonly kilobytesPerSecond: number | null;
  readonly everyMs?: number;
}

const settings: z.ZodType<Latency> = z
  .strictObject({
    ...SELECTION_FIELDS,
    between: SELECTION_FIELDS.between
      .optional()
      .meta({ "x-random": true, description: `${SELECTION_FIELDS.between.description} Required without \`app\`.` }),
    member: wordMemberOrSite(MEMBER_ROLES, true)
      .nullable()
      .default(null)
      .describe(SELECTION_FIELDS.member.description ?? ""),
    delay: linkDuration.prefault("0ms").describe("Delay added in each direction, so a round trip gains twice this."),
    jitter: linkDuration
      .prefault("0ms")
      .describe(
        "The delay varies uniformly by up to this much. A stream keeps its order, so under load data waits behind more delayed data, and the mean approaches `delay` plus `jitter`.",
      ),
    kilobytesPerSecond: z
      .int()
      .min(1)
      .max(KILOBYTES_MAX)
      .nullable()
      .default(null)
      .describe("Bandwidth limit per connection and direction (1 KB is 1,000 bytes)."),
    every,
    app: optionalApp,
  })
  .transform(({ app, between, delay, jitter, every: everyMs, ...written }, context): Latency => {
    const reject = (path: string, message: string) => context.addIssue({ code: "custom", path: [path], message });
    if (between === undefined && app === undefined) reject("between", "required (one of members, clients)");
    // An instance's links all lead to members.
    const rest = {
      ...(app === undefined ? { between: between ?? "members" } : { app, between: "members" }),
      ...written,
    };
    if (delay === 0 && rest.kilobytesPerSecond === null) reject("delay", "required unless kilobytesPerSecond is set");
    if (delay > DELAY_MAX_MS) reject("delay", `must be at most ${DELAY_MAX_MS / 1000}s`);
    // Release 0.6.0 rounded both to whole milliseconds. Its plans stay valid, with the jitter limited to the delay.
    const isValidIfRounded =
      Math.round(jitter) <= Math.round(delay) && (Math.round(delay) > 0 || rest.kilobytesPerSecond !== null);
    if (jitter > delay && !isValidIfRounded) reject("jitter", "must be at most the delay");
    refineSelection(rest, context);
    return {
      ...rest,
      delayMs: delay,
      jitterMs: Math.min(jitter, delay),
      ...(everyMs === undefined ? {} : { everyMs }),
    };
  });

const SLOW_PEERS: Hold<Latency> = {
  settings: (draw, member) => ({
    between: "members",
    member,
    direction: draw.pick(["in", "in", "out"]),
    delay: draw.duration(100, 1000),
  }),
  isIn: ({ between }) => between === "members",
};

/** A bandwidth below the rate at which the plan writes, so that the member's watchers fall ever further behind. */
function drawSlowClients(draw: Draw, member: string): object | null {
  const written = Math.ceil(bytesPerSecond(draw.plan) / 1000);
  if (written < 200 || draw.plan.clients.watchersPerMember === 0) return null;
  return {
    between: "clients",
    member,
    kilobytesPerSecond: draw.integer(Math.ceil(written / 20), Math.ceil(written / 4)),
  };
}

/** Delays data on the links. Connections stay open and nothing is lost. */
export const LATENCY: BuiltInFault<Latency> = {
  name: "latency",
  description: "Adds delay, jitter or a bandwidth limit to the links between members, or between clients and members.",
  explains: EXPLAINS.links,
  flaps: true,
  settings,
  onlyDelays: true,
  refuseRole(latency, role) {
    const unverifiable = `a delay is verified through etcd's API, which ${role.name} does not serve; use \`between: members\` on the role that connects to it`;
    return whyNoSuchLink(latency, role) ?? (role.hasApi ? null : unverifiable);
  },
  appRanges: {
    weight: 5,
    durationMs: [4000, 9000],
    settings: (draw) => withSettings(drawInstance(draw), { delay: draw.duration(20, 600) }),
  },
  ranges: {
    needsRunning: "at-start",
    weight: 5,
    // Verifying a delay takes several delayed responses.
    durationMs: [4000, 9000],
    settings(draw) {
      const member = draw.pick(["leader", "leader", "follower", null]);
      // A bandwidth limit matters only near the rate at which the plan writes.
      const written = Math.ceil(bytesPerSecond(draw.plan) / 1000);
      if (written >= 200 && draw.chance(0.7)) {
        const kilobytesPerSecond = draw.integer(Math.ceil(written / 20), written);
        return { between: draw.pick(["clients", "clients", "members"]), member, kilobytesPerSecond };
      }
      const direction = member === null ? null : draw.pick(["in", "in", "out", null]);
      const isPeers = draw.chance(0.75);
      // Only a delay in one direction can be long, as otherwise hardly a request succeeds.
      const delayMs = isPeers && direction !== null ? draw.integer(100, 2000) : draw.integer(5, 300);
      return {
        ...(isPeers ? { between: "members", direction } : { between: "clients" }),
        member,
        delay: `${delayMs}ms`,
        ...draw.sometimes({ jitter: draw.duration(1, delayMs) }, 0.3),
      };
    },
    hold: SLOW_PEERS,
    activities: [
      { ...SLOW_PEERS, name: "slow link", isState: true },
      {
        name: LAGGING_CLIENT,
        settings: drawSlowClients,
        isIn: ({ between, kilobytesPerSecond }) => between === "clients" && kilobytesPerSecond !== null,
        holdsItself: true,
      },
    ],
  },
  minMembers: membersNeeded,
  validate: selectionErrors,
  async inject(requested, context) {
    const { name, recordRoundTrips } = context;
    const isEmbedded = await context.toxiproxy.isEmbedded();
    const latency = isEmbedded ? requested : inWholeMilliseconds(requested);
    const { links, members, text } = await selectLinks(latency, context);
    const measure = await roundTripMeter(latency, members, context);
    const present = context.cluster.members.map((member) => member.name);
    const hasLeft = (member: string): boolean => present.includes(member) && !isMember(context.cluster, member);
    const measureBaseline = (): Promise<RoundTrips> => measure(AbortSignal.timeout(BASELINE_TIMEOUT_MS));
    const before = await measureBaseline();
    recordRoundTrips("before", before);
    const toxics = toxicsOf(latency, isEmbedded).map((toxic) => links.map(placed(toxic, name)));
    for (const each of toxics) await addToxics(context, each);
    // A quorum can avoid one link or site, and the sites' own round trips could pass for the delay.
    const isAvoidable = isOneLink(latency.between) || isSiteChoice(latency.member);
    const isProvenByTraffic = isAvoidable || (await mayReadLocally(latency, context));
    const needsCounters = isProvenByTraffic || context.topology !== undefined;
    const whyNoTraffic = needsCounters ? await watchTraffic(links, context.toxiproxy) : null;
    const whyUnused = await watchLinkUse(links, context);
    const lift = (): Promise<void> => removeToxics(context.toxiproxy, toxics.flat());
    const place = async (): Promise<void> => {
      for (const each of toxics) await putToxics(context.toxiproxy, each);
    };
    const { everyMs } = latency;
    let seen = (): void => undefined;
    const measuredOnce = new Promise<void>((resolve) => {
      seen = resolve;
    });
    return {
      members,
      consequence: { ...DELAY, links: linkFaultOf(latency, links) },
      description: `${text}: ${effectText(latency)}${flapText(everyMs)}`,
      async verify(ended) {
        try {
          const trips = await measure(ended);
          recordRoundTrips("during", trips);
          if (isDelayFarOff(requested.delayMs, latency.delayMs) || isDelayFarOff(requested.jitterMs, latency.jitterMs))
            context.metric(roundedDelayMetric(requested, latency, before, trips));
          return isProvenByTraffic ? null : await whyNotDelayed(latency, trips, toxics.flat(), context, ended);
        } finally {
          seen();
        }
      },
      async verifyAtEnd() {
        const excess = await excessDelayMetric(latency, toxics.flat(), context.toxiproxy);
        if (excess !== null) context.metric(excess);
        const result = (await whyUnused()) ?? (await whyNoTraffic?.());
        if (result !== undefined) return result;
        // The store may have left the probe without a response until now.
        return (await readLinkDelay(toxics.flat(), context.toxiproxy)) === "delayed" ? null : undefined;
      },
      // Flapping starts only after the delay has been measured.
      ...(everyMs === undefined
        ? {}
        : { sustain: (ended) => measuredOnce.then(() => flap(everyMs, { lift, place }, ended)) }),
      async afterHeal() {
        // Another fault may have removed some of the members for good.
        const trips = Object.entries(await measureBaseline()).filter(([member]) => !hasLeft(member));
        if (trips.length > 0) recordRoundTrips("after", Object.fromEntries(trips));
      },
    };
  },
};

/** The nearest delay that Shopify's server can add. A short one is rounded up, or the fault would have no effect. */
function inWholeMilliseconds(latency: Latency): Latency {
  const { delayMs, jitterMs } = latency;
  return {
    ...latency,
    delayMs: roundKeepingPositive(delayMs),
    jitterMs: Math.round(jitterMs),
  };
}

/** Warns that the proxy added another delay than the plan's, and tells what the probes measured. */
function roundedDelayMetric(requested: Delay, applied: Delay, before: RoundTrips, during: RoundTrips): FaultMetric {
  const fastestNs = (trips: RoundTrips): number => Math.min(...Object.values(trips).filter((ns) => ns !== null));
  const [beforeNs, duringNs] = [fastestNs(before), fastestNs(during)];
  const measured = Number.isFinite(beforeNs + duringNs)
    ? `, and the measured round trip went from ${formatDuration(beforeNs)} to ${formatDuration(duringNs)}`
    : "";
  const warning = `the delay was ${delayText(applied)} instead of ${delayText(requested)}${measured}; ${WHOLE_MILLISECONDS}`;
  return { name: "rounded delay", value: applied.delayMs * 1e6, unit: "ns", warning };
}

/**
 * Whether the store may serve the probe without crossing the delayed links, as any that a target file describes may.
 * False if the proxy has no counters, because the probe is then the only evidence.
 */
async function mayReadLocally({ between }: Latency, { cluster, toxiproxy }: FaultContext): Promise<boolean> {
  if (between === "clients" || isAppCluster(cluster) || cluster.builds.initial.role === undefined) return false;
  return (await toxiproxy.traffic()) !== null;
}

/** A bandwidth limit delays data for as long as its queue is, which depends on the load. */
function linkFaultOf(
  { delayMs, jitterMs, kilobytesPerSecond, everyMs }: Latency,
  links: readonly DirectedLink[],
): LinkFault {
  const receivers = receiversOn(links);
  if (kilobytesPerSecond !== null || everyMs !== undefined) return { effect: "unreliable", receivers };
  return { effect: "delay", receivers, delayMs: delayMs + jitterMs, minDelayMs: Math.max(0, delayMs - jitterMs) };
}

/**
 * The Toxiproxy toxics for these settings. Their order matters: a latency toxic placed after the bandwidth toxic would
 * count the transfer time as part of its delay.
 */
function toxicsOf({ delayMs, jitterMs, kilobytesPerSecond }: Latency, isEmbedded: boolean): readonly ToxicSettings[] {
  return [
    ...(delayMs === 0 ? [] : [delayToxic({ delayMs, jitterMs }, isEmbedded)]),
    ...(kilobytesPerSecond === null ? [] : [{ type: "bandwidth", attributes: { rate: kilobytesPerSecond } } as const]),
  ];
}

function placed(toxic: ToxicSettings, fault: string): (line: DirectedLink) => PlacedToxic {
  return ({ proxy, stream }) => {
    return { proxy, toxic: { ...toxic, name: `${fault}-${toxic.type}-${stream}`, stream, toxicity: 1 } };
  };
}

/**
 * Returns a function that measures round trips over the affected links. Client links are probed through the member's
 * proxy with a serializable read. Peer links are probed with a request that needs a quorum and bypasses the client
 * proxy.
 */
async function roundTripMeter(
  latency: Latency,
  chosen: readonly string[],
  { cluster, prng }: FaultContext,
): Promise<(ended: AbortSignal) => Promise<RoundTrips>> {
  const { between, direction, delayMs } = latency;
  const bytes = transferBytes(latency);
  const isClients = between === "clients" || isAppCluster(cluster);
  // A leader receives large payloads only as forwarded proposals, so its inbound bandwidth is probed through a
  // follower.
  const isForwarded = direction === "in" && bytes > 0 && chosen.includes((await cluster.leader())?.member ?? "");
  const probed = cluster.members.filter(({ name }) => chosen.includes(name) !== isForwarded);
  const urls = isAppCluster(cluster)
    ? cluster.linkUrlsOf(chosen[0] as string)
    : probed.map(
        ({ name, clientEndpoint, directClientEndpoint }) =>
          [name, isClients ? clientEndpoint : directClientEndpoint] as const,
      );
  const timeoutMs = PROBE_TIMEOUT_MS + 10 * delayMs;
  const user = cluster.logins?.operator;
  const { profile } = traitsOf(cluster.builds.initial);
  const probe: RoundTripProbe = {
    confirmedBy: isClients ? "member" : "quorum",
    bytes,
    timeoutMs,
    user,
    tls: cluster.tls,
    profile,
  };
  const probePrng = prng.fork();
  return (ended) => measureRoundTrips(new Map(urls), probe, probePrng, ended);
}

function transferBytes({ kilobytesPerSecond }: Latency): number {
  return kilobytesPerSecond === null ? 0 : Math.min(kilobytesPerSecond * TRANSFER_MS, TRANSFER_MAX_BYTES);
}

/** The lower bound on a round trip under this fault. A slow host only adds to it. */
function minRoundTripNs(latency: Latency): number {
  const { direction, delayMs, jitterMs, kilobytesPerSecond } = latency;
  const transferMs = kilobytesPerSecond === null ? 0 : transferBytes(latency) / kilobytesPerSecond;
  return ((direction === null ? 2 : 1) * (delayMs - jitterMs) + TRANSFER_SHARE * transferMs) * 1e6;
}

/** If the round trips do not show the delay, the store may be at fault, so the links decide. */
async function whyNotDelayed(
  latency: Latency,
  trips: RoundTrips,
  toxics: readonly PlacedToxic[],
  { name, cluster, toxiproxy, storeSettings, log }: FaultContext,
  ended: AbortSignal,
): Promise<string | null> {
  const doubt = whyUnproven(trips, minRoundTripNs(latency));
  if (doubt === null || ended.aborted) return doubt;
  // Even idle members send a heartbeat within an election timeout.
  const timeoutMs = latency.delayMs + latency.jitterMs + (storeSettings?.electionTimeoutMs ?? ELECTION_TIMEOUT_MS);
  const hasResult = async (): Promise<boolean> => (await readLinkDelay(toxics, toxiproxy)) !== "idle";
  await pollUntil(hasResult, { clock: nodeClock, intervalMs: LINK_POLL_MS, timeoutMs, signal: ended });
  if (ended.aborted) return doubt;
  const found = await readLinkDelay(toxics, toxiproxy);
  // Without a measurement, the toxics count only between members that are up and known to dial through the proxies.
  // The probe of a client's link crosses that link itself, so no store can make its response early.
  const isBetweenMembers = latency.between !== "clients" && !isAppCluster(cluster);
  const hasResponse = Object.values(trips).some((ns) => ns !== null);
  const usesLinks = isBetweenMembers && hasResponse && cluster.builds.initial.role === undefined;
  if (found !== "delayed" && !(found === "unmeasured" && usesLinks)) return doubt;
  log(`${name}: the links are delayed, but ${doubt}`);
  return null;
}

export function whyUnproven(trips: RoundTrips, minNs: number): string | null {
  const responses = Object.entries(trips).filter((trip): trip is [string, number] => trip[1] !== null);
  if (responses.length === 0) return "no delayed member served the probe, so no round trip could be measured";
  const ms = (ns: number): string => `${(ns / 1e6).toFixed(1)} ms`;
  const early = responses.find(([, ns]) => ns < minNs);
  return early === undefined ? null : `${early[0]} responded in ${ms(early[1])}, expected at least ${ms(minNs)}`;
}

function delayText({ delayMs, jitterMs }: Delay): string {
  return jitterMs === 0 ? `${delayMs} ms` : `${delayMs} ms (± ${jitterMs} ms)`;
}

function effectText({ delayMs, jitterMs, kilobytesPerSecond }: Latency): string {
  return [
    ...(delayMs === 0 ? [] : [`${delayText({ delayMs, jitterMs })} delay`]),
    ...(kilobytesPerSecond === null ? [] : [`at most ${kilobytesPerSecond} KB/s per connection`]),
  ].join(", ");
}
