/** The fault `packet-loss`: imitates lost packets by the stalls that TCP makes of them. */

import { z } from "zod";
import { sum } from "../../../base/sum.ts";
import { DELAY } from "../../model/consequence.ts";
import { rttMsBetween } from "../../model/topology.ts";
import { EXPLAINS } from "../explanations.ts";
import type { BuiltInFault } from "../fault.ts";
import { congestionWarning } from "../network/cubic.ts";
import { watchLinkUse } from "../network/link-use.ts";
import { receiversOn } from "../network/links.ts";
import {
  type LinkSelection,
  membersNeeded,
  refineSelection,
  SELECTION_FIELDS,
  selectionErrors,
  selectLinks,
  whyNoSuchLink,
} from "../network/selection.ts";
import { addToxics } from "../network/toxics.ts";

/** Beyond this, the expected time to deliver a segment is infinite, because each retransmission waits twice as long. */
const PERCENT_MAX = 50;

interface PacketLoss extends LinkSelection {
  readonly percent: number;
}

const settings: z.ZodType<PacketLoss> = z
  .strictObject({
    ...SELECTION_FIELDS,
    percent: z
      .number()
      .min(0.001)
      .max(PERCENT_MAX)
      .meta({ examples: [5, 20], description: "The share of packets that are lost in each direction." }),
  })
  .superRefine(refineSelection);

export const PACKET_LOSS: BuiltInFault<PacketLoss> = {
  name: "packet-loss",
  description:
    "Imitates [packet loss](#latency-and-loss): a connection stalls until TCP would have sent the data again.",
  explains: EXPLAINS.links,
  settings,
  onlyDelays: true,
  usesEmbeddedProxy: () => true,
  refuseRole: whyNoSuchLink,
  ranges: {
    weight: 2,
    durationMs: [2000, 9000],
    settings: (draw) => ({ between: draw.pick(["members", "clients"]), percent: draw.integer(2, 30) }),
  },
  minMembers: membersNeeded,
  validate: selectionErrors,
  async inject(loss, context) {
    const { name, toxiproxy, topology, metric } = context;
    const { links, members, text } = await selectLinks(loss, context);
    const toxics = links.map(({ proxy, stream, from, to }) => {
      const rttMs = topology === undefined ? 0 : rttMsBetween(topology, from, to);
      const attributes = { ppm: Math.round(loss.percent * 10_000), rtt_us: Math.round(rttMs * 1000) };
      const toxic = { type: "tcp_loss", name: `${name}-loss-${stream}`, attributes, stream, toxicity: 1 } as const;
      return { proxy, toxic, link: { from, to, rttMs } };
    });
    await addToxics(context, toxics);
    const whyUnused = await watchLinkUse(links, context);
    return {
      members,
      consequence: { ...DELAY, links: { effect: "unreliable", receivers: receiversOn(links) } },
      description: `${text}: ${loss.percent} % packet loss`,
      async verifyAtEnd() {
        const unused = await whyUnused();
        if (unused !== null) return unused;
        const value = sum(
          await Promise.all(toxics.map(({ proxy, toxic }) => toxiproxy.lostPackets(proxy, toxic.name))),
        );
        metric({ name: "packets lost", value, unit: "count" });
        const traffic = await Promise.all(
          toxics.map(async ({ proxy, toxic, link }) => ({
            ...link,
            peakBytesPerSecond: await toxiproxy.peakBytesPerSecond(proxy, toxic.name),
          })),
        );
        const warning = congestionWarning(loss.percent, traffic);
        metric({
          name: "busiest second of a connection",
          value: Math.max(0, ...traffic.map(({ peakBytesPerSecond }) => peakBytesPerSecond)),
          unit: "bytes",
          ...(warning === null ? {} : { warning }),
        });
        return value > 0 ? null : "the links carried too few packets to lose one";
      },
    };
  },
};
