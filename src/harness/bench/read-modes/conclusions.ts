/** Summarizes one cluster of the read-modes benchmark in at most three sentences, each of them from measurements. */
import { formatRoughDuration, formatShare } from "../../model/format.ts";
import { healthyPlaces, isLeftBehind, pauseOf, placeText } from "./answer.ts";
import { mainPartition, type Partition, type Places, sidesOf } from "./places.ts";

/** What was measured, and the advice that follows from it. */
interface Conclusions {
  readonly findings: readonly string[];
  readonly advice?: string;
}

export function conclude(places: Places): Conclusions {
  const partition = mainPartition(places);
  const partitioned = partition === undefined ? { findings: [] } : concludePartition(partition);
  return { ...partitioned, findings: [...healthyText(places), ...partitioned.findings] };
}

/** The findings and the advice as one list of sentences. */
export function conclusionsOf(places: Places): readonly string[] {
  const { findings, advice } = conclude(places);
  return advice === undefined ? findings : [...findings, advice];
}

/** Describes the place where linearizable reads are slowest, because the choice matters most there. */
function healthyText(places: Places): readonly string[] {
  const [place] = healthyPlaces(places).toSorted((a, b) => (b.linearizable.p50Ns ?? 0) - (a.linearizable.p50Ns ?? 0));
  if (place === undefined) return [];
  const { linearizable, serializable } = place;
  if (linearizable.p50Ns === null || serializable.p50Ns === null) return [];
  const age = serializable.staleNs
    ? `but its revision was up to ${formatRoughDuration(serializable.staleNs)} behind`
    : "and none was stale in this run";
  return [
    `Through ${placeText(place)}, a linearizable read takes ${formatRoughDuration(linearizable.p50Ns)} and is always current; ` +
      `a serializable read takes ${formatRoughDuration(serializable.p50Ns)}, ${age}.`,
  ];
}

function concludePartition(partition: Partition): Conclusions {
  const { minority, majority } = sidesOf(partition);
  const { linearizable, serializable } = minority;
  if (linearizable.answered === null || serializable.answered === null) return { findings: [] };
  const served = `A member that is cut off from the quorum serves ${shareText(linearizable.answered)} linearizable reads and ${shareText(serializable.answered)} serializable ones`;
  if (!isLeftBehind(minority) || serializable.answered === 0) return { findings: [`${served}.`] };
  const pauseNs = pauseOf(majority, "linearizable");
  const price =
    pauseNs === null || !minority.hasLeader
      ? ""
      : `, and allow for a pause when the leader is lost (${formatRoughDuration(pauseNs)} here)`;
  return {
    findings: [`${served}, from data that ages for as long as the partition lasts, and its watches fall silent.`],
    advice: `Use serializable reads where an old answer is better than none; otherwise use linearizable reads${price}.`,
  };
}

function shareText(share: number): string {
  if (share === 0) return "no";
  return share === 1 ? "all" : `${formatShare(share, 1)} of`;
}
