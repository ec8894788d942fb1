/** A simulated RPC from a client to a machine. Request and response take time, and are lost if the process dies. */
import type { Prng } from "../../base/prng.ts";
import type { DeferredRead, Result } from "../../etcd/member/member.ts";
import type { PendingResult } from "../../etcd/service/kv.ts";
import type { MemberApi } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { World } from "../world/world.ts";

export type CallResult<Response> =
  | { readonly kind: "answered"; readonly answer: Result<Response> }
  /** Connection refused: no process is serving. */
  | { readonly kind: "refused" }
  /** The process died before it responded. */
  | { readonly kind: "lost" };

const LATENCY_MS = 0.3;
/** Mean delay before a read that the member returned as a `DeferredRead` function is executed. */
const DEFERRED_READ_MS = 0.5;

export class Calls {
  readonly #world: World;
  readonly #rng: Prng;

  constructor(world: World) {
    this.#world = world;
    this.#rng = world.rng("calls");
  }

  /** Sends one request to `machine`, and calls `done` once with the result. */
  call<Response>(
    machine: Machine,
    send: (api: MemberApi) => PendingResult<Response>,
    done: (result: CallResult<Response>) => void,
  ): void {
    this.#later(LATENCY_MS, () => {
      const { process } = machine;
      const api = process?.api;
      if (process === null || api == null) {
        this.#later(LATENCY_MS, () => done({ kind: "refused" }));
        return;
      }
      const end = (result: CallResult<Response>): void => {
        if (process.onEnd.delete(lost)) this.#later(LATENCY_MS, () => done(result));
      };
      const lost = (): void => end({ kind: "lost" });
      process.onEnd.add(lost);
      const answer = (made: Result<Response> | DeferredRead<Response>): void => {
        if (typeof made !== "function") {
          end({ kind: "answered", answer: made });
          return;
        }
        this.#later(DEFERRED_READ_MS, () =>
          machine.run(process, () => end({ kind: "answered", answer: (made as DeferredRead<Response>)() })),
        );
      };
      machine.run(process, () => {
        const pending = send(api);
        if (pending instanceof Promise) void pending.then(answer);
        else answer(pending);
      });
    });
  }

  #later(meanMs: number, action: () => void): void {
    this.#world.scheduler.after(20 + this.#rng.exponential(meanMs * 1000), action);
  }
}
