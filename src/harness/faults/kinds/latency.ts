import { z } from "zod";
import type { ToxicSettings } from "../../../toxiproxy/client.ts";
import { allMemberNames } from "../../cluster/cluster.ts";
import { MEMBER_CHOICES, type MemberChoice } from "../../model/plan.ts";
import { moment } from "../../plan/duration.ts";
import type { FaultContext, FaultKind } from "../fault.ts";
import { chooseMember } from "../members/choose.ts";
import { comeAndGo, every, everyText } from "../network/flap.ts";
import { clientLines, type Line, peerLines } from "../network/links.ts";
import { measureRoundTrips, type Question, type RoundTrips } from "../network/round-trips.ts";
import { addToxics, type PlacedToxic, putToxics, removeToxics } from "../network/toxics.ts";

const DELAY_MAX_MS = 10_000;
/** 10 Gbit/s */
const KILOBYTES_MAX = 1_250_000;
/** For one answer, beside what the delay adds on the way through a quorum. */
const ANSWER_LIMIT_MS = 5000;
/** To measure without the delay; somebody who is cut off does not answer at all. */
const LOOK_LIMIT_MS = 1000;
/** What is sent to prove a bandwidth keeps the line busy for so long, and is no more than every etcd takes. */
const TRANSFER_MS = 50;
const TRANSFER_MAX_BYTES = 1_000_000;
/** Of the transfers' time, so much is demanded: Toxiproxy may still be making up for a timer that was late before they began. */
const TRANSFER_SHARE = 0.5;

interface Latency {
  readonly between: "members" | "clients";
  /** Null: all of them. */
  readonly of: MemberChoice | null;
  /** As that member sees it; null: both. */
  readonly way: "in" | "out" | null;
  /** One way. */
  readonly delayMs: number;
  readonly jitterMs: number;
  /** Of each connection, each way; null: as much as there is. */
  readonly kilobytesPerSecond: number | null;
  readonly everyMs?: number;
}

const settings: z.ZodType<Latency> = z
  .strictObject({
    between: z.enum(["members", "clients"]).describe("Members and their peers, or clients and members."),
    of: z.enum(MEMBER_CHOICES).nullable().default(null).describe("Only on the links of this member."),
    way: z.enum(["in", "out"]).nullable().default(null).describe("Only what it gets from its peers, or sends to them."),
    delay: moment.prefault("0ms").describe("Added each way: a round trip takes twice as much longer."),
    jitter: moment.prefault("0ms").describe("By up to so much the delay varies, evenly."),
    kilobytesPerSecond: z
      .int()
      .min(1)
      .max(KILOBYTES_MAX)
      .nullable()
      .default(null)
      .describe("What each connection can carry, each way (1 KB is 1,000 bytes)."),
    every,
  })
  .transform(({ delay, jitter, every: everyMs, ...rest }, context): Latency => {
    const mistake = (path: string, message: string) => context.addIssue({ code: "custom", path: [path], message });
    if (delay === 0 && rest.kilobytesPerSecond === null)
      mistake("delay", "a latency has a delay, kilobytesPerSecond or both");
    if (delay > DELAY_MAX_MS) mistake("delay", `at most ${DELAY_MAX_MS / 1000}s`);
    if (jitter > delay) mistake("jitter", "no more than the delay, which it varies");
    if (rest.way !== null && (rest.of === null || rest.between === "clients"))
      mistake("way", "is seen from one member among its peers: it goes with `between: members` and `of`");
    return { ...rest, delayMs: delay, jitterMs: jitter, ...(everyMs === undefined ? {} : { everyMs }) };
  });

/** Connections stay as they are, and nothing is lost: everything only comes later. */
export const LATENCY: FaultKind<Latency> = {
  name: "latency",
  description:
    "Makes the way between members, or between clients and members, longer (delay, jitter) or narrower (bandwidth).",
  settings,
  minMembers: ({ between, of }) => (between === "members" || of === "follower" ? 2 : 1),
  async inject(latency, context) {
    const { name, cluster, recordRoundTrips: measured } = context;
    const names = cluster.members.map((member) => member.name);
    const chosen = latency.of === null ? null : await chooseMember(latency.of, context);
    const measure = await meterOf(latency, chosen, context);
    const look = (): Promise<RoundTrips> => measure(AbortSignal.timeout(LOOK_LIMIT_MS));
    measured("before", await look());
    const lines = linesOf(latency, allMemberNames(cluster), chosen);
    const toxics = toxicsOf(latency).map((toxic) => lines.map(placed(toxic, name)));
    for (const each of toxics) await addToxics(context, each);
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
      members: chosen === null ? names : [chosen],
      description: `${describe(latency, chosen)}${everyText(everyMs)}`,
      async verify(ended) {
        const trips = await measure(ended).finally(seen);
        measured("during", trips);
        return disprove(trips, soonestNs(latency));
      },
      // It stays until it has been measured.
      ...(everyMs === undefined
        ? {}
        : { sustain: (ended) => measuredOnce.then(() => comeAndGo(everyMs, { lift, place }, ended)) }),
      afterHeal: async () => measured("after", await look()),
    };
  },
};

function linesOf({ between, way }: Latency, members: readonly string[], chosen: string | null): readonly Line[] {
  const lines =
    between === "clients"
      ? members.flatMap(clientLines)
      : members.flatMap((from) => members.filter((to) => to !== from).flatMap((to) => peerLines(from, to)));
  const isMeant = ({ from, to }: Line): boolean =>
    chosen === null || (way !== "in" && from === chosen) || (way !== "out" && to === chosen);
  return lines.filter(isMeant);
}

/** In their order on the line: a delay that came behind the bandwidth would count the time of the transfer as its own. */
function toxicsOf({ delayMs, jitterMs, kilobytesPerSecond }: Latency): readonly ToxicSettings[] {
  return [
    ...(delayMs === 0 ? [] : [{ type: "latency", attributes: { latency: delayMs, jitter: jitterMs } } as const]),
    ...(kilobytesPerSecond === null ? [] : [{ type: "bandwidth", attributes: { rate: kilobytesPerSecond } } as const]),
  ];
}

function placed(toxic: ToxicSettings, fault: string): (line: Line) => PlacedToxic {
  return ({ proxy, stream }) => {
    return { proxy, toxic: { ...toxic, name: `${fault}-${toxic.type}-${stream}`, stream, toxicity: 1 } };
  };
}

/**
 * Asks over the ways that are meant: clients' through the members' proxies, for an answer of the member alone; those between members
 * past them, for one that a quorum confirms.
 */
async function meterOf(
  latency: Latency,
  chosen: string | null,
  { cluster, prng: chance }: FaultContext,
): Promise<(ended: AbortSignal) => Promise<RoundTrips>> {
  const { between, way, delayMs } = latency;
  const bytes = transferBytes(latency);
  const isClients = between === "clients";
  // A leader gets little from its peers but what they pass on: who wants it to get much asks one of them.
  const canSkipDecoding = way === "in" && bytes > 0 && (await cluster.leader())?.member === chosen;
  const asked = cluster.members.filter(({ name }) => chosen === null || (name === chosen) !== canSkipDecoding);
  const urls = asked.map(
    ({ name, clientEndpoint, directClientEndpoint }) =>
      [name, isClients ? clientEndpoint : directClientEndpoint] as const,
  );
  const timeoutMs = ANSWER_LIMIT_MS + 10 * delayMs;
  const user = cluster.logins?.operator;
  const question: Question = { confirmedBy: isClients ? "member" : "quorum", bytes, timeoutMs, user };
  const prng = chance.fork();
  return (ended) => measureRoundTrips(new Map(urls), question, prng, ended);
}

function transferBytes({ kilobytesPerSecond }: Latency): number {
  return kilobytesPerSecond === null ? 0 : Math.min(kilobytesPerSecond * TRANSFER_MS, TRANSFER_MAX_BYTES);
}

/** No answer can come before that, however fast the machine is; a slow one only makes it later. */
function soonestNs(latency: Latency): number {
  const { way, delayMs, jitterMs, kilobytesPerSecond } = latency;
  const transferMs = kilobytesPerSecond === null ? 0 : transferBytes(latency) / kilobytesPerSecond;
  return ((way === null ? 2 : 1) * (delayMs - jitterMs) + TRANSFER_SHARE * transferMs) * 1e6;
}

function disprove(trips: RoundTrips, soonest: number): string | null {
  const answers = Object.entries(trips).filter((trip): trip is [string, number] => trip[1] !== null);
  if (answers.length === 0) return "nobody answered, so that nothing could be measured";
  const ms = (ns: number): string => `${(ns / 1e6).toFixed(1)} ms`;
  const early = answers.find(([, ns]) => ns < soonest);
  return early === undefined ? null : `${early[0]} answered after ${ms(early[1])}, before ${ms(soonest)} had passed`;
}

function describe({ between, of, way, delayMs, jitterMs, kilobytesPerSecond }: Latency, chosen: string | null): string {
  const jitter = jitterMs === 0 ? "" : ` (± ${jitterMs} ms)`;
  const what = [
    ...(delayMs === 0 ? [] : [`${delayMs} ms${jitter} longer`]),
    ...(kilobytesPerSecond === null ? [] : [`no more than ${kilobytesPerSecond} KB/s a connection`]),
  ].join(", ");
  const member = `${of} ${chosen}`;
  if (between === "clients") return `between clients and ${chosen === null ? "members" : member}, each way: ${what}`;
  if (chosen === null) return `between members, each way: ${what}`;
  if (way === null) return `between ${member} and its peers, each way: ${what}`;
  return `${way === "in" ? `from its peers to ${member}` : `from ${member} to its peers`}: ${what}`;
}
