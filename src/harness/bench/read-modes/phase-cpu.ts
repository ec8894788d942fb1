/** Measures how much of this host's CPU a run uses in each phase: its members, its proxies and its load generator. */
import { usableCores } from "../../host/cpu-limits.ts";
import { runCpuSeconds } from "../../host/run-processes.ts";
import type { RunEvent } from "../../model/events.ts";

export class PhaseCpuMeter {
  /** The share of the usable cores, by phase. Empty where the CPU time of processes cannot be read. */
  readonly shares: Map<string, number> = new Map();
  readonly #cores = usableCores();
  #start = { atNs: 0, seconds: 0 };

  /** Must be called for each event as it happens. */
  happened(event: RunEvent): void {
    if (event.kind === "phase-started") this.#start = { atNs: event.atNs, seconds: runCpuSeconds() };
    if (event.kind !== "phase-ended") return;
    const usedSeconds = runCpuSeconds() - this.#start.seconds;
    const availableSeconds = (this.#cores * (event.atNs - this.#start.atNs)) / 1e9;
    if (usedSeconds > 0 && availableSeconds > 0) this.shares.set(event.phase, usedSeconds / availableSeconds);
  }
}
