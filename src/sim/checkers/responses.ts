/**
 * Checks each response as it arrives: it matches the reference model at its revision, a linearizable one is not older
 * than what was committed before it was sent, an acknowledged write is durable on a quorum, and a refused one is lost.
 */
import type { EtcdError } from "../../etcd/errors.ts";
import { ETCD_ERRORS, isEtcdError } from "../../etcd/errors.ts";
import type { ObservedKeyValue, OperationOutcome, OperationResponse } from "../../harness/model/history.ts";
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  ResponseOp,
  TxnResponse,
} from "../../proto/gen/etcdserverpb.ts";
import type { CallResult } from "../clients/calls.ts";
import type { World } from "../world/world.ts";
import type { RaftSafety } from "./raft-safety.ts";
import { type ActualKeyValue, formatKeyValue, isSame, type ReferenceModel, textOf } from "./reference-model.ts";

/** A client operation. `floor` is `ResponseChecker.floor` as of when it was sent. */
export type KeyOperation = { readonly floor: number; readonly text: string } & (
  | { readonly kind: "get"; readonly key: string; readonly serializable: boolean }
  | { readonly kind: "put"; readonly key: string; readonly value: string }
  | { readonly kind: "delete"; readonly key: string }
  | { readonly kind: "cas"; readonly key: string; readonly value: string; readonly modRevision: number }
  | {
      readonly kind: "multi";
      readonly keys: readonly [string, string];
      readonly value: string;
      readonly modRevision: number;
    }
);

export type ClientResponse = RangeResponse | PutResponse | DeleteRangeResponse | TxnResponse;

/** Errors that guarantee the request had no effect. After any other error, the outcome of a write is unknown. */
const WITHOUT_EFFECT: ReadonlySet<EtcdError> = new Set([
  ETCD_ERRORS.noLeader,
  ETCD_ERRORS.tooManyRequests,
  ETCD_ERRORS.compacted,
  ETCD_ERRORS.futureRevision,
  ETCD_ERRORS.leaseNotFound,
  ETCD_ERRORS.leaseExists,
]);

export class ResponseChecker {
  /** The highest revision in any response so far. */
  newest = 1;
  readonly #world: World;
  readonly #safety: RaftSafety;
  readonly #model: ReferenceModel;
  /** The writes whose error guarantees that they have no effect, by their value. */
  readonly #refused = new Map<string, string>();

  constructor(world: World, safety: RaftSafety, model: ReferenceModel) {
    this.#world = world;
    this.#safety = safety;
    this.#model = model;
  }

  /** The lowest revision that a linearizable request may return if it is sent now. */
  get floor(): number {
    return Math.max(this.newest, this.#model.revisionAt(this.#safety.visibleIndex));
  }

  /**
   * Checks that no write was committed twice, or although it was refused. Every request has its own value. No client
   * need have seen it, so the history may not show this.
   */
  checkWrites(): void {
    for (const key of this.#model.keys) {
      const revisions = new Map<string, number>();
      for (const { value, modRevision } of this.#model.versionsOf(key).filter(({ version }) => version > 0)) {
        const head = headOf(value);
        const [refusal, earlier] = [this.#refused.get(head), revisions.get(head)];
        revisions.set(head, modRevision);
        this.#world.check(refusal === undefined, "answer differs from the twin", () => {
          return `${refusal}, which means that it has no effect, but it was written at revision ${modRevision}`;
        });
        this.#world.check(earlier === undefined, "applied twice", () => {
          return `the put ${key} = ${head} was written at revision ${earlier}, and again at ${modRevision}`;
        });
      }
    }
  }

  /** Checks the result of an operation and returns its outcome for the history. */
  checkResult(op: KeyOperation, result: CallResult<ClientResponse>): OperationOutcome {
    const received = classifyResult(result);
    if (received.kind === "failed" && "value" in op)
      this.#refused.set(op.value, `${op.text} returned "${received.reason}"`);
    if (received.kind !== "ok") return received;
    const { answer } = received;
    const isLinearizable = op.kind !== "get" || !op.serializable;
    const revision = this.checkRevision(op, answer.header?.revision ?? 0, isLinearizable);
    return { kind: "ok", response: this.#check(op, revision, answer) };
  }

  /** Records a response's revision. If the request was linearizable, it must be at least `floor`. */
  checkRevision(
    { text, floor }: Pick<KeyOperation, "text" | "floor">,
    revision: number,
    isLinearizable: boolean,
  ): number {
    this.#world.check(!isLinearizable || revision >= floor, "stale read", () => {
      return `${text} returned revision ${revision}, but ${floor} was committed before it was sent`;
    });
    this.newest = Math.max(this.newest, revision);
    this.expect(revision <= this.#model.revision, text, () => `revision ${revision}, which does not exist`);
    return revision;
  }

  #check(op: KeyOperation, revision: number, answer: ClientResponse): OperationResponse {
    switch (op.kind) {
      case "get": {
        const [kv] = (answer as RangeResponse).kvs;
        this.expectContent(op.text, op.key, revision, kv);
        return { kind: "get", revision, kv: observed(kv) };
      }
      case "put":
        this.#expectWrite(op, revision, op.key, op.value);
        return { kind: "put", revision };
      case "delete": {
        const { deleted } = answer as DeleteRangeResponse;
        if (deleted === 0) this.expectContent(op.text, op.key, revision, undefined);
        else this.#expectWrite(op, revision, op.key, null);
        return { kind: "delete", revision, deleted };
      }
      case "cas":
        return this.#checkCas(op, revision, answer as TxnResponse);
      case "multi":
        this.#checkMulti(op, revision, answer as TxnResponse);
        return { kind: "put", revision };
    }
  }

  /** The history records a successful compare-and-swap as a put, and a failed one as a linearizable get. */
  #checkCas(
    op: Extract<KeyOperation, { kind: "cas" }>,
    revision: number,
    { succeeded, responses }: TxnResponse,
  ): OperationResponse {
    const { key, value, modRevision } = op;
    this.#expectCompare(op, key, succeeded ? revision - 1 : revision, modRevision, succeeded);
    if (succeeded) {
      this.#expectWrite(op, revision, key, value);
      return { kind: "put", revision };
    }
    const kv = readIn(responses[0]);
    this.expectContent(op.text, key, revision, kv);
    return { kind: "get", revision, kv: observed(kv) };
  }

  /** A multi-key transaction must be atomic, and its reads must see its writes. */
  #checkMulti(
    op: Extract<KeyOperation, { kind: "multi" }>,
    revision: number,
    { succeeded, responses }: TxnResponse,
  ): void {
    const { keys, value, modRevision } = op;
    this.#expectCompare(op, keys[0], succeeded ? revision - 1 : revision, modRevision, succeeded);
    const reads = succeeded ? responses.slice(2) : responses;
    if (succeeded) for (const key of keys) this.#expectWrite(op, revision, key, value);
    for (const [i, key] of keys.entries()) this.expectContent(op.text, key, revision, readIn(reads[i]));
  }

  #expectCompare(op: KeyOperation, key: string, revision: number, modRevision: number, succeeded: boolean): void {
    const actual = this.#model.get(key, revision)?.modRevision ?? 0;
    this.expect((actual === modRevision) === succeeded, op.text, () => {
      return `succeeded: ${succeeded}, but ${key} was last changed at ${actual}`;
    });
  }

  /**
   * Checks that the reference model has this write at `revision`, and that it is durable. A null `value` means a
   * deletion.
   */
  #expectWrite(op: KeyOperation, revision: number, key: string, value: string | null): void {
    const change = this.#model.changesAt(revision).find((each) => each.key === key);
    const isThis = change !== undefined && (value === null ? change.version === 0 : headOf(change.value) === value);
    this.expect(isThis, op.text, () => `revision ${revision}, which is a different write`);
    this.expectDurable(op.text, this.#model.indexOf(revision));
  }

  /** Checks that an acknowledged entry is durable on a quorum. */
  expectDurable(text: string, index: number): void {
    const lack = this.#safety.whyNotDurableAt(index);
    this.#world.check(lack === null, "not on a quorum", () => {
      return `${text} was acknowledged, but entry ${index} is not durable: ${lack}`;
    });
  }

  expectContent(text: string, key: string, revision: number, kv: ActualKeyValue | undefined): void {
    const held = this.#model.get(key, revision);
    this.expect(isSame(kv, held), text, () => {
      return `${formatKeyValue(kv)} under ${key} at revision ${revision}, but the reference model has ${formatKeyValue(held)}`;
    });
  }

  expect(condition: boolean, text: string, actual: () => string): void {
    this.#world.check(condition, "answer differs from the twin", () => `${text} returned ${actual()}`);
  }
}

/** Unwraps a successful response, or classifies the error as failed (no effect) or unknown. */
export function classifyResult<Response extends object>(
  result: CallResult<Response>,
): { readonly kind: "ok"; readonly answer: Response } | Exclude<OperationOutcome, { readonly kind: "ok" }> {
  if (result.kind === "refused") return { kind: "failed", reason: "connection refused" };
  if (result.kind === "lost") return { kind: "unknown", reason: "connection lost" };
  const { answer } = result;
  if (!isEtcdError(answer)) return { kind: "ok", answer };
  return { kind: WITHOUT_EFFECT.has(answer) ? "failed" : "unknown", reason: answer.message };
}

export function readIn(operation: ResponseOp | undefined): ActualKeyValue | undefined {
  const { response } = operation ?? { response: null };
  return response?.kind === "responseRange" ? response.value.kvs[0] : undefined;
}

/** Converts a key-value pair for the history, which identifies a value by its unique prefix, without the padding. */
function observed(kv: ActualKeyValue | undefined): ObservedKeyValue | null {
  if (kv === undefined) return null;
  const { createRevision, modRevision, version } = kv;
  return { value: headOf(textOf(kv.value)), createRevision, modRevision, version };
}

export function headOf(value: string): string {
  const end = value.indexOf(" ");
  return end < 0 ? value : value.slice(0, end);
}
