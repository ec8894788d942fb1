/** Reads along on one connection to a member, in gRPC or in the JSON of etcd's gateway, and changes nothing. */
import { PREFACE } from "../../../../grpc/frames.ts";
import { type ConnectionObserver, UNOBSERVED_CONNECTION } from "../../model/calls.ts";
import type { TrafficListener } from "../../model/traffic-events.ts";
import { GrpcTap } from "./grpc.ts";
import { JsonTap } from "./json.ts";

/** "PR" tells HTTP/2's preface from POST and PUT. */
const PROTOCOL_BYTES = 2;
const UNPARSED = "a connection that could not be parsed";

/** Gives up on a connection that it cannot parse and reports that, so that nothing is concluded from its silence. */
export class Tap {
  readonly #emit: TrafficListener;
  readonly #observer: ConnectionObserver;
  /** Undefined until the client's first bytes, and null after an error or `close`. */
  #protocol: GrpcTap | JsonTap | null | undefined;
  #firstBytes = Buffer.alloc(0);

  /** `emit` is called before the bytes that complete a message are passed on. */
  constructor(emit: TrafficListener, observer: ConnectionObserver = UNOBSERVED_CONNECTION) {
    this.#emit = emit;
    this.#observer = observer;
  }

  read(direction: "request" | "response", bytes: Buffer): void {
    try {
      if (this.#protocol === undefined) this.#begin(direction, bytes);
      else this.#protocol?.[direction](bytes);
    } catch {
      this.#emit({ kind: "unreadable", reason: UNPARSED });
      this.#observer.hidesCalls(UNPARSED);
      this.close();
    }
  }

  /** Ends the calls that are still open. */
  close(): void {
    this.#protocol?.close();
    this.#protocol = null;
  }

  #begin(direction: "request" | "response", bytes: Buffer): void {
    if (direction === "response") {
      // Only an HTTP/2 server speaks first.
      this.#protocol = new GrpcTap(this.#emit, this.#observer);
      this.#protocol.response(bytes);
    } else {
      this.#firstBytes = Buffer.concat([this.#firstBytes, bytes]);
      if (this.#firstBytes.length < PROTOCOL_BYTES) return;
      const isGrpc = PREFACE.subarray(0, PROTOCOL_BYTES).equals(this.#firstBytes.subarray(0, PROTOCOL_BYTES));
      this.#protocol = new (isGrpc ? GrpcTap : JsonTap)(this.#emit, this.#observer);
    }
    this.#protocol.request(this.#firstBytes);
    this.#firstBytes = Buffer.alloc(0);
  }
}
