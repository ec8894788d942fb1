/** Questions that a run's history has no words for: what is answered is judged by the twin alone. */
import { type EtcdError, isEtcdError } from "../../etcd/errors.ts";
import type { PendingResult } from "../../etcd/service/kv.ts";
import type { ResponseHeader } from "../../proto/gen/etcdserverpb.ts";
import type { RaftSafety } from "../checkers/raft-safety.ts";
import { type Answers, answerIn } from "../checkers/responses.ts";
import type { Door } from "../model.ts";
import type { Machine } from "../world/machine.ts";
import type { World } from "../world/world.ts";
import type { Asking } from "./requests.ts";

/** The committed log from when a question was asked to when it was answered: what is said must be true somewhere in between. */
export interface Span {
  readonly first: number;
  readonly last: number;
  readonly startUs: number;
}

export interface Probe<Response> {
  readonly machine: Machine;
  readonly text: string;
  /** Its answer may not lie behind what was shown before. */
  readonly isFresh: boolean;
  readonly send: (door: Door) => PendingResult<Response>;
  /** Says in words what the answer was. */
  readonly judge: (answer: Response, revision: number, span: Span) => string;
  readonly refused?: (error: EtcdError, span: Span) => void;
  /** False: certainly without effect. */
  readonly done?: (mayHaveEffect: boolean) => void;
}

export class Probes {
  readonly #world: World;
  readonly #safety: RaftSafety;
  readonly #asking: Asking;
  readonly #answers: Answers;

  constructor(world: World, safety: RaftSafety, asking: Asking, answers: Answers) {
    this.#world = world;
    this.#safety = safety;
    this.#asking = asking;
    this.#answers = answers;
  }

  ask<Response extends { readonly header: ResponseHeader | null }>(probe: Probe<Response>): void {
    const { machine, text, isFresh, send } = probe;
    const first = this.#safety.committedIndex;
    const startUs = this.#world.scheduler.nowUs;
    const floor = this.#answers.newest;
    this.#asking.ask<Response, { readonly kind: "ok"; readonly text: string }>({
      machine,
      text,
      send,
      take: (result) => {
        const received = answerIn(result);
        const span = { first, last: this.#safety.committedIndex, startUs };
        if (received.kind === "ok") {
          const { answer } = received;
          const revision = this.#answers.shown({ text, floor }, answer.header?.revision ?? 0, isFresh);
          return { kind: "ok", text: probe.judge(answer, revision, span) };
        }
        if (result.kind === "answered" && isEtcdError(result.answer)) probe.refused?.(result.answer, span);
        return received;
      },
      describe: (taken) => taken.text,
      done: ({ kind }) => probe.done?.(kind !== "failed"),
    });
  }
}
