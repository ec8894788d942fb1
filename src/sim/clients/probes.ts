/** Requests that the history format cannot express, and that only the reference model checks. */
import { type EtcdError, isEtcdError } from "../../etcd/errors.ts";
import type { ResponseHeader } from "../../proto/gen/etcdserverpb.ts";
import type { RaftSafety } from "../checkers/raft-safety.ts";
import { classifyResult, type ResponseChecker } from "../checkers/responses.ts";
import type { World } from "../world/world.ts";
import type { Call, CallKind } from "./calls.ts";
import type { RequestTracker } from "./requests.ts";

/** The part of the log in which a request took effect. */
export interface Span {
  /** The commit index when the request was sent. A write's entry follows it. */
  readonly first: number;
  /** The lowest index whose state a linearizable response may show (`RaftSafety.visibleIndex`). */
  readonly visible: number;
  /** The commit index when the response arrived. */
  readonly last: number;
  readonly startUs: number;
}

export interface Probe<Response> extends Omit<Call<Response>, "kind"> {
  /** Whether the response must be at least as recent as all earlier ones. */
  readonly isLinearizable: boolean;
  /** Default: a write if it is linearizable, and otherwise local. */
  readonly kind?: CallKind;
  /** Checks a successful response, and returns a description of it for the trace. */
  readonly check: (answer: Response, revision: number, span: Span) => string;
  readonly checkError?: (error: EtcdError, span: Span) => void;
  /** The last callback for the request. `mayHaveEffect` is false if the request definitely had no effect. */
  readonly done?: (mayHaveEffect: boolean) => void;
}

export class Probes {
  readonly #world: World;
  readonly #safety: RaftSafety;
  readonly #tracker: RequestTracker;
  readonly #checker: ResponseChecker;

  constructor(world: World, safety: RaftSafety, tracker: RequestTracker, checker: ResponseChecker) {
    this.#world = world;
    this.#safety = safety;
    this.#tracker = tracker;
    this.#checker = checker;
  }

  issue<Response extends { readonly header: ResponseHeader | null }>(probe: Probe<Response>): void {
    const { machine, text, isLinearizable, send, mayWait, kind = isLinearizable ? "write" : "local" } = probe;
    const { committedIndex: first, visibleIndex: visible } = this.#safety;
    const startUs = this.#world.scheduler.nowUs;
    const { floor } = this.#checker;
    this.#tracker.issue<Response, { readonly kind: "ok"; readonly text: string }>({
      machine,
      text,
      kind,
      mayWait,
      send,
      take: (result) => {
        const received = classifyResult(result);
        const span = { first, visible, last: this.#safety.committedIndex, startUs };
        if (received.kind === "ok") {
          const { answer } = received;
          const revision = this.#checker.checkRevision({ text, floor }, answer.header?.revision ?? 0, isLinearizable);
          return { kind: "ok", text: probe.check(answer, revision, span) };
        }
        if (result.kind === "answered" && isEtcdError(result.answer)) probe.checkError?.(result.answer, span);
        return received;
      },
      describe: (taken) => taken.text,
      done: ({ kind }) => probe.done?.(kind !== "failed"),
    });
  }
}
