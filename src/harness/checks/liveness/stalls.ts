/** Decides which symptoms of a liveness failure the measured stalls of the host can explain. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { HOST_STALLED } from "../../model/doubts.ts";
import type { RunEvent } from "../../model/events.ts";
import type { FaultSpan } from "../../model/fault-spans.ts";
import { isContention, isHalt, stallsText } from "../../model/host-stalls.ts";
import type { HostStall } from "../../model/samples.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { type Excuse, seconds } from "./texts.ts";

export const WRITES: readonly string[] = ["put", "delete", "update", "remove"];

/** The stalls of one run. The public sets include each stall's aftermath: the backlog and elections that can follow. */
export class Stalls {
  readonly all: SpanSet;
  /** Freezes and stops. Unlike a slow host, they make a correct cluster lose requests. */
  readonly halts: SpanSet;
  /** The stalls that are more than contention, which a store can ride out without a single timeout. */
  readonly severe: SpanSet;
  readonly excuse: Excuse;
  /** The cause of a doubt that these stalls explain. */
  readonly cause: "host-stall" | "unknown-timing";
  readonly #ofDisk: SpanSet;
  readonly #measured: SpanSet;

  /** To clients, a failover that may be slow by configuration is like a halt, so `slowFailovers` excuse the same. */
  constructor(hostStalls: readonly HostStall[], recoveryNs: number, slowFailovers: readonly Span[] = []) {
    const failovers = slowFailovers.map(({ startNs, endNs }) => ({ startNs, endNs: endNs + recoveryNs }));
    const withFailovers = ({ spans }: SpanSet): SpanSet => new SpanSet([...spans, ...failovers]);
    const withAftermath = (stalls: readonly HostStall[]): SpanSet =>
      new SpanSet(
        stalls.map((stall) => {
          const backlogNs = Math.min(recoveryNs, WAIVER_LIMITS.stallBacklogFactor * (stall.endNs - stall.startNs));
          return { startNs: stall.startNs, endNs: stall.endNs + (isHalt(stall) ? recoveryNs : backlogNs) };
        }),
      );
    this.all = withFailovers(withAftermath(hostStalls));
    this.halts = withFailovers(withAftermath(hostStalls.filter(isHalt)));
    this.#ofDisk = withAftermath(hostStalls.filter(({ resource }) => resource === "disk"));
    this.severe = withFailovers(withAftermath(hostStalls.filter((stall) => !isContention(stall))));
    this.excuse = failovers.length === 0 ? stalledHost(hostStalls) : assumedTiming(recoveryNs);
    this.cause = failovers.length === 0 ? "host-stall" : "unknown-timing";
    this.#measured = new SpanSet(hostStalls);
  }

  /** Whether a stall or its aftermath includes any instant of this period. */
  touches(startNs: number, endNs: number): boolean {
    return this.all.touches(startNs, endNs);
  }

  /** Whether the cluster was halted, or recovering from that, in the second half of a wait that timed out. */
  interrupts({ startNs, endNs }: Span): boolean {
    return this.halts.touches((startNs + endNs) / 2, endNs);
  }

  /** Whether a wait that timed out was interrupted, or stalled for most of its time. */
  explainsWait(wait: Span): boolean {
    return this.interrupts(wait) || this.#measured.freeNs(wait) < (wait.endNs - wait.startNs) / 2;
  }

  /**
   * Whether a member that serves this shape in `period` shows that the host let it work. A write needs the quorum and
   * its disks, a linearizable read only the quorum, and other shapes may need neither.
   */
  isRefutedBy(shape: string, { startNs, endNs }: Span): boolean {
    return WRITES.includes(shape) || (shape === "get-linearizable" && !this.#ofDisk.touches(startNs, endNs));
  }

  /** Whether the host can be why a fault timed out or showed no effect. `spans` are those of that fault, in order. */
  explainsUnverified(unverified: Extract<RunEvent, { kind: "fault-unproven" }>, spans: readonly FaultSpan[]): boolean {
    const { cause, atNs: endNs } = unverified;
    const next = spans[partitionPoint(spans, ({ toNs }) => (toNs ?? Infinity) < endNs)];
    const startNs = Math.min(next?.fromNs ?? endNs, endNs);
    if (cause === "restart-timeout" || cause === "membership-timeout") return this.explainsWait({ startNs, endNs });
    return cause !== "no-data" && this.halts.touches(startNs, endNs);
  }
}

function stalledHost(hostStalls: readonly HostStall[]): Excuse {
  // In a long run, the stalls behind an old excuse may no longer be among these.
  const how = hostStalls.length === 0 ? "earlier" : `(${stallsText(hostStalls)})`;
  return { waiver: "stalled-host", fact: `${HOST_STALLED} ${how}` };
}

function assumedTiming(recoveryNs: number): Excuse {
  const assumed = seconds(recoveryNs / WAIVER_LIMITS.recovery.elections);
  const fact = `The target file has no \`availability.electionTimeout\`, and the failover was too slow for the assumed ${assumed}`;
  return { waiver: "assumed-timing", fact };
}
