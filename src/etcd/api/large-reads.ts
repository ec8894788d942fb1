/**
 * Limits the memory of reads that are served in slices. Each holds its response while it is being built, so a
 * connection runs only a few at a time, and starts one only while its send queue has capacity. `UnfinishedReads`
 * paces the running reads of all connections.
 */
import type { MemoryBudget } from "../../grpc/memory-budget.ts";
import type { ServerCall } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import type { SliceGate } from "../model.ts";
import { UnfinishedReads } from "./unfinished-reads.ts";

/** More than one, so that a very large read does not hold up all others on its connection. */
const RUNNING_MAX = 4;
const CANCELLED = new GrpcError(StatusCode.CANCELLED, "context canceled");

type Call = Pick<ServerCall, "connection" | "cancelled" | "whenCancelled" | "whenWritable" | "whenClosed">;

interface Connection {
  running: number;
  /** Starts each waiting read, oldest first. */
  readonly waiting: Set<() => void>;
}

export class LargeReads {
  /** Only connections with a running read have an entry. */
  readonly #connections = new Map<object, Connection>();
  readonly #unfinished: UnfinishedReads | null;

  constructor(memory: MemoryBudget | null) {
    this.#unfinished = memory === null ? null : new UnfinishedReads(memory);
  }

  /** Runs `read` when it is its turn. Rejects with CANCELLED if the call ends before the read has. */
  async run<Result>(call: Call, read: (gate: SliceGate) => Promise<Result>): Promise<Result> {
    const connection = this.#connections.get(call.connection) ?? { running: 0, waiting: new Set() };
    this.#connections.set(call.connection, connection);
    let hasPlace = false;
    let start = (): void => {};
    try {
      await new Promise<void>((resolve, reject) => {
        start = (): void => {
          connection.waiting.delete(start);
          connection.running++;
          hasPlace = true;
          call.whenWritable(resolve);
        };
        call.whenCancelled(() => reject(CANCELLED));
        if (connection.running < RUNNING_MAX) start();
        else connection.waiting.add(start);
      });
      call.whenCancelled(() => this.#unfinished?.remove(call));
      call.whenClosed(() => this.#unfinished?.remove(call));
      return await read((bytes) => {
        if (call.cancelled) throw CANCELLED;
        return this.#unfinished?.gate(call, bytes) ?? null;
      });
    } finally {
      this.#unfinished?.finish(call);
      if (hasPlace) this.#leave(call.connection, connection);
      else connection.waiting.delete(start);
    }
  }

  #leave(id: object, connection: Connection): void {
    connection.running--;
    const [next] = connection.waiting;
    next?.();
    if (connection.running === 0) this.#connections.delete(id);
  }
}
