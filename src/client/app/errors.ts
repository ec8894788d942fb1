/** The errors that the application API adds to those of the raw client. */
import { GrpcError } from "../../grpc/status.ts";

/**
 * A write failed in a way that leaves open whether it was applied; it may also still be applied later. After any other
 * error, a write has had no effect. `cause` is the underlying error, or the reason of the abort signal.
 */
export class OutcomeUnknown extends GrpcError {
  override readonly name = "OutcomeUnknown";

  constructor(error: GrpcError, cause: unknown = error) {
    super(error.code, `the write may or may not have been applied: ${error.message}`);
    this.cause = cause;
  }
}

/** A lock, a leadership or a service registration has ended: it was released, or its key was deleted or taken over. */
export class OwnershipLost extends Error {
  override readonly name = "OwnershipLost";
}

/** A transaction conflicted with other writes in each of its attempts. It has written nothing. */
export class TransactionConflict extends Error {
  override readonly name = "TransactionConflict";
}
