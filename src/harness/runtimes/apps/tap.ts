/** Reads along on one connection to a member, in gRPC or in the JSON of etcd's gateway, and changes nothing. */
import { Flag, FrameParser, FrameType, PREFACE } from "../../../grpc/frames.ts";
import { HeaderBlocks } from "../../../grpc/header-blocks.ts";
import { MessageReader } from "../../../grpc/messages.ts";
import {
  DeleteRangeResponse,
  LeaseKeepAliveResponse,
  TxnResponse,
  WatchResponse,
} from "../../../proto/gen/etcdserverpb.ts";

const FRAME_MAX_BYTES = 2 ** 24;
const MESSAGE_MAX_BYTES = 64 * 2 ** 20;
/** How much of a JSON response is kept, so that a field is also found across two chunks. */
const JSON_TAIL_LENGTH = 200;
const METHOD = /^\/etcdserverpb\.\w+\/(Put|DeleteRange|Txn|LeaseGrant|LeaseKeepAlive|Watch)$/;

/** Is called before the bytes that complete the response are passed on. */
interface TapListener {
  /** A member confirms that it has granted or renewed the lease. */
  leased(id: bigint): void;
  /** A member confirms a request that has changed the store. */
  wrote(): void;
}

interface Protocol {
  readonly watches: number;
  request(bytes: Buffer): void;
  response(bytes: Buffer): void;
}

/** Gives up on a connection that it cannot parse, so that faults which need its findings stay unverified. */
export class Tap {
  readonly #listener: TapListener;
  /** Undefined until the client's first bytes, and null after an error. */
  #protocol: Protocol | null | undefined;

  constructor(listener: TapListener) {
    this.#listener = listener;
  }

  get watches(): number {
    return this.#protocol?.watches ?? 0;
  }

  read(direction: "request" | "response", bytes: Buffer): void {
    if (this.#protocol === undefined) {
      const isGrpc = PREFACE.subarray(0, bytes.length).equals(bytes.subarray(0, PREFACE.length));
      this.#protocol = isGrpc ? new Grpc(this.#listener) : new Json(this.#listener);
    }
    try {
      this.#protocol?.[direction](bytes);
    } catch {
      this.#protocol = null;
    }
  }
}

interface Call {
  readonly method: string;
  readonly reader: MessageReader;
  readonly watchIds: Set<bigint>;
}

class Grpc implements Protocol {
  readonly #listener: TapListener;
  /** The open calls of interest, by stream. */
  readonly #calls = new Map<number, Call>();
  #prefaceLeft = PREFACE.length;
  readonly #blocks = new HeaderBlocks((fields) => METHOD.exec(fields[fields.indexOf(":path") + 1] ?? "")?.[1], {
    block: (stream, _, method) => {
      if (method !== undefined)
        this.#calls.set(stream, { method, reader: new MessageReader(MESSAGE_MAX_BYTES), watchIds: new Set() });
    },
  });
  readonly #requests = new FrameParser(FRAME_MAX_BYTES, {
    frame: (type, flags, stream, bytes, start, end) => {
      if (type === FrameType.HEADERS) this.#blocks.headers(flags, stream, bytes, start, end);
      else if (type === FrameType.CONTINUATION) this.#blocks.continuation(flags, bytes, start, end);
      else if (type === FrameType.RST_STREAM) this.#calls.delete(stream);
    },
  });
  readonly #responses = new FrameParser(FRAME_MAX_BYTES, {
    frame: (type, flags, stream, bytes, start, end) => {
      const call = this.#calls.get(stream);
      // Neither Go etcd nor etcd-ts pads its frames.
      if (type === FrameType.DATA) call?.reader.push(bytes, start, end, { message: (one) => this.#message(call, one) });
      if (type === FrameType.RST_STREAM || (type === FrameType.HEADERS && (flags & Flag.END_STREAM) !== 0))
        this.#calls.delete(stream);
    },
  });

  constructor(listener: TapListener) {
    this.#listener = listener;
  }

  get watches(): number {
    return [...this.#calls.values()].reduce((sum, { watchIds }) => sum + watchIds.size, 0);
  }

  request(bytes: Buffer): void {
    const skipped = Math.min(this.#prefaceLeft, bytes.length);
    this.#prefaceLeft -= skipped;
    this.#requests.push(bytes.subarray(skipped));
  }

  response(bytes: Buffer): void {
    this.#responses.push(bytes);
  }

  #message({ method, watchIds }: Call, bytes: Uint8Array): void {
    if (method === "Watch") {
      const { watchId, created, canceled } = WatchResponse.decode(bytes);
      if (canceled) watchIds.delete(watchId);
      else if (created) watchIds.add(watchId);
    } else if (method.startsWith("Lease")) {
      // The response to a grant starts with the same fields.
      const { id, ttl } = LeaseKeepAliveResponse.decode(bytes);
      if (ttl > 0) this.#listener.leased(id);
    } else if (
      method === "Put" ||
      (method === "Txn" ? hasWritten(TxnResponse.decode(bytes)) : DeleteRangeResponse.decode(bytes).deleted > 0)
    )
      this.#listener.wrote();
  }
}

function hasWritten({ responses }: TxnResponse): boolean {
  return responses.some(({ response }) => {
    if (response?.kind === "responseTxn") return hasWritten(response.value);
    return response?.kind === "responsePut" || (response?.kind === "responseDeleteRange" && response.value.deleted > 0);
  });
}

/** HTTP/1.1 without pipelining. Keys and values are in base64, so they never look like the fields that it matches. */
class Json implements Protocol {
  watches = 0;
  readonly #listener: TapListener;
  /** The path of the request whose response has not yet shown what it did. */
  #path = "";
  #tail = "";

  constructor(listener: TapListener) {
    this.#listener = listener;
  }

  request(bytes: Buffer): void {
    const path = /^[A-Z]+ (\/\S*) HTTP/.exec(bytes.toString("latin1", 0, JSON_TAIL_LENGTH))?.[1];
    if (path !== undefined) [this.#path, this.#tail, this.watches] = [path, "", 0];
  }

  response(bytes: Buffer): void {
    if (this.#path === "") return;
    const text = this.#tail + bytes.toString("latin1");
    this.#tail = text.slice(-JSON_TAIL_LENGTH);
    const lease = /\/lease\/(grant|keepalive)$/.test(this.#path)
      ? /"ID":\s*"(-?\d+)",\s*"TTL":\s*"[1-9]/.exec(text)
      : null;
    const written = this.#path.endsWith("/kv/put") ? /^HTTP\S+ 200/ : /"response_put"|"deleted":\s*"[1-9]/;
    if (lease !== null) this.#listener.leased(BigInt(lease[1] as string));
    else if (this.#path.endsWith("/watch") && /"created":\s*true/.test(text)) this.watches = 1;
    else if (written.test(text)) this.#listener.wrote();
    else return;
    this.#path = "";
  }
}
