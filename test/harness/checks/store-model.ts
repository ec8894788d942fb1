/** An exact sequential model of a whole etcd store, the reference for `checkLinearizable`. */
import type { Model } from "../../../src/harness/checks/wgl/search.ts";
import type {
  ObservedKeyValue,
  OperationRecord,
  OperationRequest,
  OperationResponse,
} from "../../../src/harness/model/history.ts";
import { linearizableByTryingAll } from "./brute.ts";

interface Store {
  readonly revision: number;
  readonly keys: Readonly<Record<string, ObservedKeyValue>>;
}

interface Step {
  readonly request: OperationRequest;
  /** Null for an unknown outcome, which matches any response. */
  readonly response: OperationResponse | null;
}

/**
 * etcd's documented semantics: one revision per effective write, and responses that must match exactly. A conditional
 * write whose comparison fails changes nothing, and appears in the history as a get.
 */
const storeModel: Model<Store, Step> = {
  initial: { revision: 1, keys: {} },
  step({ revision, keys }: Store, { request, response }: Step): Store | undefined {
    const { [request.key]: before, ...others } = keys;
    const { condition } = request;
    const held = (condition?.target === "version" ? before?.version : before?.modRevision) ?? 0;
    const comparisonFails = condition !== undefined && held !== condition.equals;
    let next: Store = { revision, keys };
    let expected: OperationResponse;
    if (response === null && comparisonFails) return next;
    if (condition !== undefined && comparisonFails !== (request.kind === "get")) return undefined;
    if (request.kind === "get") {
      expected = { kind: "get", revision, kv: before ?? null };
    } else if (request.kind === "put") {
      const kept = request.form === "rewrite" ? undefined : before;
      const createRevision = kept?.createRevision ?? revision + 1;
      const version = (kept?.version ?? 0) + 1;
      const kv = { value: request.value, createRevision, modRevision: revision + 1, version };
      next = { revision: revision + 1, keys: { ...others, [request.key]: kv } };
      expected = { kind: "put", revision: revision + 1 };
    } else {
      if (before !== undefined) next = { revision: revision + 1, keys: others };
      expected = { kind: "delete", revision: next.revision, deleted: before === undefined ? 0 : 1 };
    }
    return response === null || sameResponse(expected, response) ? next : undefined;
  },
  isPure: () => false,
  stateKey: (state: Store): string => JSON.stringify(state),
  inputKey: (step: Step): string => JSON.stringify(step),
};

function sameResponse(a: OperationResponse, b: OperationResponse): boolean {
  if (a.revision !== b.revision) return false;
  if (a.kind === "delete" && b.kind === "delete") return a.deleted === b.deleted;
  if (a.kind !== "get" || b.kind !== "get") return a.kind === b.kind;
  if (a.kv === null || b.kv === null) return a.kv === b.kv;
  const [x, y] = [a.kv, b.kv];
  return (
    x.value === y.value &&
    x.version === y.version &&
    x.modRevision === y.modRevision &&
    x.createRevision === y.createRevision
  );
}

/** Decides linearizability exactly, by brute force. Feasible only for a handful of operations. */
export function storeLinearizable(operations: readonly OperationRecord[]): boolean {
  const known = operations.flatMap(({ id, startNs: start, endNs: end, request, outcome }) =>
    outcome.kind === "ok" ? [{ id, start, end, input: { request, response: outcome.response } }] : [],
  );
  const unknown = operations.flatMap(({ startNs: start, request, outcome }) =>
    outcome.kind === "unknown" && request.kind !== "get" ? [{ start, input: { request, response: null } }] : [],
  );
  return linearizableByTryingAll(storeModel, known, unknown);
}
