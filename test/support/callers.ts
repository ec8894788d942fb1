/** Test doubles for the caller of a gRPC method and for its authorization. */
import type { Authorizer } from "../../src/etcd/api/backend-interfaces.ts";
import { ANONYMOUS } from "../../src/etcd/model.ts";
import type { AuthCall } from "../../src/etcd/service/auth.ts";

/** An authorizer that treats every caller as anonymous and allows every call. */
export const ALLOW_ALL: Authorizer = {
  of: () => ANONYMOUS,
  authorize: () => null,
  verifyToken: () => null,
  authorizeWatch: () => null,
};

/** A client's call that the test may cancel. */
export class TestCall implements AuthCall {
  readonly remote = "127.0.0.1:50000";
  cancelled = false;
  readonly #actions = new Set<() => void>();

  whenCancelled(action: () => void): () => void {
    this.#actions.add(action);
    return () => this.#actions.delete(action);
  }

  cancel(): void {
    this.cancelled = true;
    for (const action of this.#actions) action();
  }
}
