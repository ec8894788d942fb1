/** Per-method call counters, the source of the `grpc_server_*` metrics. */
import type { Method } from "../base/codec.ts";
import { StatusCode } from "./status.ts";

/** Counters for one method since it was registered. Byte counts cover messages only, without frames and headers. */
export class CallCounts {
  readonly method: Method<unknown, unknown>;
  started = 0;
  receivedMessages = 0;
  receivedBytes = 0;
  sentMessages = 0;
  sentBytes = 0;
  /** Number of finished calls, indexed by status code. */
  readonly ended: number[] = Object.values(StatusCode).map(() => 0);

  constructor(method: Method<unknown, unknown>) {
    this.method = method;
  }
}
