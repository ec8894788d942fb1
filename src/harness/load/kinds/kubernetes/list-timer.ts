/** Times one whole list, which may take many requests. */
import type { Recorder } from "../../../history/recorder.ts";
import { LOAD_ENDED_REASON } from "../../../model/history.ts";
import type { Timing } from "../../../model/timings.ts";

/**
 * A list's latency is the sum of those of its requests. The time between them is faultline's own, for decoding and
 * pausing, and would hide a change in the store's.
 */
export class ListTimer {
  #soFar: Required<Omit<Timing, "subject">> | null = null;

  add({ member, startNs, endNs, outcome }: Omit<Timing, "subject">): void {
    this.#soFar = {
      member,
      startNs: this.#soFar?.startNs ?? startNs,
      endNs,
      latencyNs: (this.#soFar?.latencyNs ?? 0) + endNs - startNs,
      // A timing must not keep the listed keys alive.
      outcome: outcome.kind === "ok" ? { kind: "ok" } : outcome,
    };
  }

  /** Records the list with the outcome of its last request. The next request then begins another list. */
  end(subject: "list" | "list-unpaged", recorder: Pick<Recorder, "timing">): void {
    if (this.#soFar !== null) recorder.timing({ subject, ...this.#soFar });
    this.#soFar = null;
  }

  /** Records a list whose remaining pages will not be sent, if one has begun. */
  abandon(recorder: Pick<Recorder, "timing">): void {
    this.#soFar &&= { ...this.#soFar, outcome: { kind: "unknown", reason: LOAD_ENDED_REASON } };
    this.end("list", recorder);
  }
}
