/** Splits both directions of an HTTP/2 connection into gRPC calls and their messages. */
import { unzipSync } from "node:zlib";
import { Flag, FrameParser, FrameType, PREFACE } from "../../../../grpc/frames.ts";
import { HeaderBlocks } from "../../../../grpc/header-blocks.ts";
import { MessageReader } from "../../../../grpc/messages.ts";
import type { TrafficListener } from "../../model/traffic-events.ts";
import { type Call, MESSAGE_MAX_BYTES, openCall, PENDING_MAX } from "./calls.ts";

const FRAME_MAX_BYTES = 2 ** 24;

interface Stream {
  readonly call: Call;
  readonly request: MessageReader;
  readonly response: MessageReader;
}

/** `request` and `response` throw on bytes that they cannot parse. */
export class GrpcTap {
  readonly #emit: TrafficListener;
  readonly #streams = new Map<number, Stream>();
  #prefaceLeft = PREFACE.length;
  readonly #blocks = new HeaderBlocks((fields) => fields[fields.indexOf(":path") + 1] ?? "", {
    block: (id, _, path) => this.#open(id, path),
  });
  readonly #requests = new FrameParser(FRAME_MAX_BYTES, {
    frame: (type, flags, id, bytes, start, end) => {
      if (type === FrameType.HEADERS) this.#blocks.headers(flags, id, bytes, start, end);
      else if (type === FrameType.CONTINUATION) this.#blocks.continuation(flags, bytes, start, end);
      else if (type === FrameType.DATA) this.#data("request", id, flags, bytes.subarray(start, end));
      else if (type === FrameType.RST_STREAM) this.#end(id);
    },
  });
  readonly #responses = new FrameParser(FRAME_MAX_BYTES, {
    frame: (type, flags, id, bytes, start, end) => {
      if (type === FrameType.DATA) this.#data("response", id, flags, bytes.subarray(start, end));
      if (type === FrameType.RST_STREAM || (type === FrameType.HEADERS && (flags & Flag.END_STREAM) !== 0))
        this.#end(id);
    },
  });

  constructor(emit: TrafficListener) {
    this.#emit = emit;
  }

  request(bytes: Buffer): void {
    const skipped = Math.min(this.#prefaceLeft, bytes.length);
    this.#prefaceLeft -= skipped;
    this.#requests.push(bytes.subarray(skipped));
  }

  response(bytes: Buffer): void {
    this.#responses.push(bytes);
  }

  close(): void {
    for (const id of this.#streams.keys()) this.#end(id);
  }

  #open(id: number, path: string): void {
    if (/^\/v\d(alpha|beta)?\//.test(path)) this.#emit({ kind: "unreadable", reason: "JSON over HTTP/2" });
    const call = openCall(path, this.#emit);
    if (call === null) return;
    if (this.#streams.size >= PENDING_MAX) throw new Error("too many open calls");
    this.#streams.set(id, { call, request: messageReader(), response: messageReader() });
  }

  #data(direction: "request" | "response", id: number, flags: number, payload: Buffer): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    // A call that fails has trailers, but no data.
    if (direction === "response") stream.call.succeeded?.();
    const read = stream.call[direction];
    if (read === undefined) return;
    const data = (flags & Flag.PADDED) === 0 ? payload : payload.subarray(1, payload.length - payload.readUInt8(0));
    stream[direction].push(data, 0, data.length, { message: (bytes) => read((codec) => codec.decode(bytes)) });
  }

  #end(id: number): void {
    this.#streams.get(id)?.call.end?.();
    this.#streams.delete(id);
  }
}

function messageReader(): MessageReader {
  return new MessageReader(MESSAGE_MAX_BYTES, (bytes) => unzipSync(bytes, { maxOutputLength: MESSAGE_MAX_BYTES }));
}
