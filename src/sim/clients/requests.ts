/** Sends the clients' requests with a deadline, counts their outcomes and traces them. */
import type { OperationOutcome } from "../../harness/model/history.ts";
import type { World } from "../world/world.ts";
import type { Call, CallResult, Calls } from "./calls.ts";

type ErrorOutcome = Exclude<OperationOutcome, { readonly kind: "ok" }>;

/** A request to send. `take` checks the result and converts it to the caller's outcome type. */
export interface TrackedRequest<Response, Taken extends { readonly kind: OperationOutcome["kind"] }>
  extends Call<Response> {
  readonly take: (result: CallResult<Response>) => Taken | ErrorOutcome;
  readonly describe: (taken: Taken) => string;
  readonly done: (taken: Taken | ErrorOutcome, id: number, startUs: number) => void;
}

export class RequestTracker {
  readonly #world: World;
  readonly #calls: Calls;
  readonly #counts = { ok: 0, failed: 0, unknown: 0 };
  #sent = 0;
  #inFlight = 0;

  constructor(world: World, calls: Calls) {
    this.#world = world;
    this.#calls = calls;
  }

  get counts(): { readonly ok: number; readonly failed: number; readonly unknown: number } {
    return this.#counts;
  }

  get isIdle(): boolean {
    return this.#inFlight === 0;
  }

  /** The ID of the next request. */
  get next(): number {
    return this.#sent;
  }

  issue<Response, Taken extends { readonly kind: OperationOutcome["kind"] }>(
    request: TrackedRequest<Response, Taken>,
  ): void {
    const { text, take, describe, done } = request;
    const { scheduler, scenario } = this.#world;
    const id = this.#sent++;
    const startUs = scheduler.nowUs;
    let over = false;
    this.#inFlight++;
    const end = (taken: Taken | ErrorOutcome): void => {
      if (over) return;
      over = true;
      deadline.action = null;
      this.#inFlight--;
      this.#counts[taken.kind]++;
      this.#world.log(
        "client",
        () => `${id}: ${"reason" in taken ? `${taken.kind}: ${taken.reason}` : describe(taken)}`,
      );
      done(taken, id, startUs);
    };
    const deadline = scheduler.after(scenario.load.deadlineMs * 1000, () =>
      end({ kind: "unknown", reason: "timed out" }),
    );
    this.#world.log("client", () => `${id}: ${text}`);
    this.#calls.call(request, (result) => {
      // A response after the deadline is not part of the history, but it must be right all the same.
      end(take(result));
    });
  }
}
