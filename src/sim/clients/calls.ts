/** A simulated RPC from a client to a machine. Request and response take time, and are lost if the process dies. */
import type { Prng } from "../../base/prng.ts";
import { isEtcdError } from "../../etcd/errors.ts";
import type { DeferredRead, Result } from "../../etcd/member/member.ts";
import type { PendingResult } from "../../etcd/service/kv.ts";
import type { QuorumContact } from "../checkers/quorum-contact.ts";
import type { FailureKind, MemberApi } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { World } from "../world/world.ts";

export type CallResult<Response> =
  | { readonly kind: "answered"; readonly answer: Result<Response> }
  /** Connection refused: no process is serving. */
  | { readonly kind: "refused" }
  /** The process died before it responded. */
  | { readonly kind: "lost" };

/** All but a local request need a quorum. All but a write, which may be lost on its way, are retried by the member. */
export type CallKind = "write" | "read" | "lease" | "local";

export interface Call<Response> {
  readonly machine: Machine;
  readonly text: string;
  readonly kind: CallKind;
  /** Whether even a healthy member may keep the request waiting at this moment. Default: no. */
  readonly mayWait?: (() => boolean) | undefined;
  readonly send: (api: MemberApi) => PendingResult<Response>;
}

type OpenCall = Omit<Call<unknown>, "send"> & { readonly startUs: number };

const LATENCY_MS = 0.3;
/** Mean delay before a read that the member returned as a `DeferredRead` function is executed. */
const DEFERRED_READ_MS = 0.5;
const WITHOUT_QUORUM: Readonly<Record<Exclude<CallKind, "local">, FailureKind>> = {
  write: "not on a quorum",
  read: "stale read",
  lease: "lease promise",
};

export class Calls {
  readonly #world: World;
  readonly #machines: readonly Machine[];
  readonly #quorum: QuorumContact;
  readonly #rng: Prng;
  /** The calls that a running process has not answered, oldest first, also if their client has given up. */
  readonly #open = new Set<OpenCall>();

  constructor(world: World, machines: readonly Machine[], quorum: QuorumContact) {
    this.#world = world;
    this.#machines = machines;
    this.#quorum = quorum;
    this.#rng = world.rng("calls");
  }

  /** The oldest call that has no response yet; null if there is none. */
  get oldest(): string | null {
    return this.#open.values().next().value?.text ?? null;
  }

  /** A call from before `sinceUs` that one of these machines should have retried until it succeeds; null if none. */
  retriedSince(sinceUs: number, machines: readonly Machine[]): string | null {
    for (const { machine, text, kind, mayWait, startUs } of this.#open)
      if (startUs <= sinceUs && kind !== "write" && machines.includes(machine) && mayWait?.() !== true) return text;
    return null;
  }

  /** Sends one request, and calls `done` once with the result. */
  call<Response>(call: Call<Response>, done: (result: CallResult<Response>) => void): void {
    const { machine, text, kind, mayWait, send } = call;
    this.#later(LATENCY_MS, () => {
      const { process } = machine;
      const api = process?.api;
      if (process === null || api == null) {
        this.#later(LATENCY_MS, () => done({ kind: "refused" }));
        return;
      }
      const open: OpenCall = { machine, text, kind, mayWait, startUs: this.#world.scheduler.nowUs };
      this.#open.add(open);
      const end = (result: CallResult<Response>): void => {
        this.#open.delete(open);
        if (process.onEnd.delete(lost)) this.#later(LATENCY_MS, () => done(result));
      };
      const lost = (): void => end({ kind: "lost" });
      process.onEnd.add(lost);
      machine.run(process, () => {
        const arrivedUs = this.#world.scheduler.nowUs;
        const answer = (made: Result<Response> | DeferredRead<Response>): void => {
          if (typeof made === "function" || !isEtcdError(made as object)) this.#expectQuorum(open, arrivedUs);
          if (typeof made !== "function") {
            end({ kind: "answered", answer: made });
            return;
          }
          this.#later(DEFERRED_READ_MS, () =>
            machine.run(process, () => end({ kind: "answered", answer: (made as DeferredRead<Response>)() })),
          );
        };
        const pending = send(api);
        if (pending instanceof Promise) pending.then(answer, (error: unknown) => this.#world.threw(text, error));
        else answer(pending);
      });
    });
  }

  #expectQuorum({ machine, text, kind }: OpenCall, arrivedUs: number): void {
    if (kind === "local") return;
    const sinceUs = kind === "lease" ? this.#quorum.leaseProofSinceUs(machine.number, arrivedUs) : arrivedUs;
    this.#world.check(this.#quorum.hasQuorumSince(sinceUs, this.#machines), WITHOUT_QUORUM[kind], () => {
      return `${text} succeeded, although no leader has heard from a quorum since ${(sinceUs / 1e6).toFixed(6)} s`;
    });
  }

  #later(meanMs: number, action: () => void): void {
    this.#world.scheduler.after(20 + this.#rng.exponential(meanMs * 1000), action);
  }
}
