/**
 * Measures what the toxics of a topology's round trips add to a request. They are tried on one member's client proxy,
 * which runs in the same process as the peers' proxies, but unlike those can be reached in every runtime.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import type { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import { clientOf } from "../../cluster/client.ts";
import type { ClusterMember, LaunchedCluster } from "../../cluster/cluster.ts";
import type { MeasuredRoundTrip } from "../../model/delays.ts";
import { traitsOf } from "../../model/store-traits.ts";
import { median } from "../../stats/median.ts";
import { halfTripToxic } from "./delay-toxics.ts";
import { clientLinks } from "./links.ts";
import { type RoundTripProbe, timeProbe } from "./round-trips.ts";
import { type PlacedToxic, putToxics, removeToxics } from "./toxics.ts";

/** Batches with and without the delay alternate, so that a member that is still warming up affects both alike. */
const ROUNDS = 5;
/** A batch ends at whichever of these comes first. */
const BATCH = { probes: 15, ms: 40 } as const;
/**
 * Processes that have been idle respond more slowly, by up to a millisecond on a virtual machine. A delay leaves them
 * idle, so an undelayed probe first pauses for as long, up to this time. Otherwise that would pass for the proxy's.
 */
const PAUSE_MAX_MS = 20;
/** The time that the delays of one measurement may add to a launch. Round trips that do not fit are not measured. */
const BUDGET_MS = 10_000;
const PROBE_TIMEOUT_MS = 5000;

/** Resolves with the median time of some probes, each after a pause, or with null if one fails. */
type Batch = (pauseMs: number) => Promise<number | null>;

/** Call it before the links are delayed. Rejects only if the proxy fails: a member that fails is left to the checks. */
export async function measureSiteRoundTrips(
  rttsMs: readonly number[],
  cluster: LaunchedCluster,
  toxiproxy: ToxiproxyClient,
  isEmbedded: boolean,
  signal: AbortSignal,
): Promise<readonly MeasuredRoundTrip[]> {
  const { name, clientEndpoint } = cluster.members[0] as ClusterMember;
  const access = { user: cluster.logins?.operator, tls: cluster.tls };
  const { profile } = traitsOf(cluster.builds.initial);
  const probe: RoundTripProbe = { ...access, confirmedBy: "member", bytes: 0, timeoutMs: PROBE_TIMEOUT_MS, profile };
  const client = clientOf([clientEndpoint], { ...access, prng: new Prng(0), pinned: true });
  const batch: Batch = (pauseMs) => batchMedianMs(() => timeProbe(client, probe), pauseMs, signal).catch(() => null);
  const close = (): void => client.close();
  signal.addEventListener("abort", close, { once: true });
  try {
    // The first batch connects and logs in, so its times are not used.
    let isServing = (await batch(0)) !== null;
    let leftMs = BUDGET_MS;
    const trips: MeasuredRoundTrip[] = [];
    for (const requestedMs of [...new Set(rttsMs)].sort((a, b) => a - b)) {
      const toxics = probeToxics(requestedMs, name, isEmbedded);
      if (toxics.length === 0) {
        // A round trip that is rounded to 0 adds nothing, whether or not the member serves.
        trips.push({ requestedMs, measuredMs: 0 });
        continue;
      }
      leftMs -= ROUNDS * Math.max(requestedMs, BATCH.ms);
      const measuredMs: number | null =
        isServing && leftMs >= 0 ? await addedMs(requestedMs, toxics, toxiproxy, batch) : null;
      isServing = measuredMs !== null;
      trips.push({ requestedMs, measuredMs });
    }
    return trips;
  } finally {
    signal.removeEventListener("abort", close);
    client.close();
  }
}

function probeToxics(rttMs: number, member: string, isEmbedded: boolean): readonly PlacedToxic[] {
  return clientLinks(member).flatMap((link) => {
    const { proxy, stream } = link;
    const settings = halfTripToxic(rttMs, link, isEmbedded);
    return settings === null ? [] : { proxy, toxic: { ...settings, name: `probe_${stream}`, stream, toxicity: 1 } };
  });
}

/** The median time that the toxics add to a request, to a hundredth of a millisecond. Null if a batch fails. */
export async function addedMs(
  requestedMs: number,
  toxics: readonly PlacedToxic[],
  toxiproxy: ToxiproxyClient,
  batch: Batch,
): Promise<number | null> {
  const differencesMs: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    await putToxics(toxiproxy, toxics);
    const delayedMs = await batch(0);
    await removeToxics(toxiproxy, toxics);
    if (delayedMs === null) return null;
    const undelayedMs = await batch(Math.floor(Math.min(requestedMs, PAUSE_MAX_MS)));
    if (undelayedMs === null) return null;
    differencesMs.push(delayedMs - undelayedMs);
  }
  return Number(Math.max(0, median(differencesMs)).toFixed(2));
}

async function batchMedianMs(probeMs: () => Promise<number>, pauseMs: number, signal: AbortSignal): Promise<number> {
  signal.throwIfAborted();
  const untilMs = nodeClock.monotonicMs() + BATCH.ms;
  const samplesMs: number[] = [];
  do {
    if (pauseMs > 0) await sleep(pauseMs);
    samplesMs.push(await probeMs());
  } while (samplesMs.length < BATCH.probes && nodeClock.monotonicMs() < untilMs);
  return median(samplesMs);
}
