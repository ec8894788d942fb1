/** Splits both directions of an HTTP/2 connection into gRPC calls and their messages. */
import { unzipSync } from "node:zlib";
import { HELD_CALLS_KEY, parseNotice } from "../../../../client/held-calls.ts";
import { PROBE_TIMEOUT_MS } from "../../../../client/route.ts";
import { Flag, FrameParser, FrameType, PREFACE } from "../../../../grpc/frames.ts";
import { HeaderBlocks } from "../../../../grpc/header-blocks.ts";
import { MessageReader } from "../../../../grpc/messages.ts";
import { decodeMessage } from "../../../../grpc/status.ts";
import { parseTimeout } from "../../../../grpc/timeout.ts";
import type { CallEnding, CallStatus, ConnectionObserver } from "../../model/calls.ts";
import type { TrafficListener } from "../../model/traffic-events.ts";
import { MESSAGE_MAX_BYTES, openCall, PENDING_MAX } from "./calls.ts";
import { endingOfStatus } from "./endings.ts";
import { type MeasuredCall, measured, type RequestHead } from "./measured.ts";

const FRAME_MAX_BYTES = 2 ** 24;
const STREAM_ID_MAX = 2 ** 31 - 1;
const JSON_OVER_HTTP2 = "JSON over HTTP/2";

interface Stream {
  readonly call: MeasuredCall;
  readonly request: MessageReader;
  readonly response: MessageReader;
}

/** `request` and `response` throw on bytes that they cannot parse. */
export class GrpcTap {
  readonly #emit: TrafficListener;
  readonly #observer: ConnectionObserver;
  readonly #streams = new Map<number, Stream>();
  #prefaceLeft = PREFACE.length;
  /** The highest stream that the member will process. A GOAWAY lowers it. */
  #lastId = STREAM_ID_MAX;
  readonly #blocks = new HeaderBlocks(requestHeadOf, { block: (id, _, head) => this.#open(id, head) });
  readonly #responseBlocks = new HeaderBlocks(statusOf, {
    block: (id, isLast, { ending, message }) => isLast && this.#end(id, ending, message),
  });
  readonly #requests = new FrameParser(FRAME_MAX_BYTES, {
    frame: (type, flags, id, bytes, start, end) => {
      if (type === FrameType.HEADERS) this.#blocks.headers(flags, id, bytes, start, end);
      else if (type === FrameType.CONTINUATION) this.#blocks.continuation(flags, bytes, start, end);
      else if (type === FrameType.DATA) this.#data("request", id, flags, bytes.subarray(start, end));
      else if (type === FrameType.RST_STREAM) this.#end(id, "cancelled");
    },
  });
  readonly #responses = new FrameParser(FRAME_MAX_BYTES, {
    frame: (type, flags, id, bytes, start, end) => {
      if (type === FrameType.HEADERS) this.#responseBlocks.headers(flags, id, bytes, start, end);
      else if (type === FrameType.CONTINUATION) this.#responseBlocks.continuation(flags, bytes, start, end);
      else if (type === FrameType.DATA) this.#data("response", id, flags, bytes.subarray(start, end));
      else if (type === FrameType.GOAWAY) this.#goAway(bytes.readUInt32BE(start) & STREAM_ID_MAX);
      // Either way, the stream ends without a status.
      if (type === FrameType.RST_STREAM || (type === FrameType.DATA && (flags & Flag.END_STREAM) !== 0))
        this.#end(id, "unserved");
    },
  });

  constructor(emit: TrafficListener, observer: ConnectionObserver) {
    this.#emit = emit;
    this.#observer = observer;
    observer.reached("handshake");
  }

  request(bytes: Buffer): void {
    const skipped = Math.min(this.#prefaceLeft, bytes.length);
    this.#prefaceLeft -= skipped;
    this.#requests.push(bytes.subarray(skipped));
  }

  response(bytes: Buffer): void {
    this.#observer.reached("grpc");
    this.#responses.push(bytes);
  }

  close(): void {
    for (const id of this.#streams.keys()) this.#end(id, "disconnected");
  }

  #goAway(lastId: number): void {
    this.#lastId = lastId;
    for (const id of this.#streams.keys()) if (id > lastId) this.#end(id, "unprocessed");
  }

  #open(id: number, head: RequestHead): void {
    const { path } = head;
    // Some clients send their calls without waiting for the member's first frame.
    this.#observer.reached("grpc");
    if (/^\/v\d(alpha|beta)?\//.test(path)) {
      this.#emit({ kind: "unreadable", reason: JSON_OVER_HTTP2 });
      this.#observer.hidesCalls(JSON_OVER_HTTP2);
    }
    if (id > this.#lastId) return;
    if (this.#streams.size >= PENDING_MAX) throw new Error("too many open calls");
    const call = measured(head, openCall(path, this.#emit), this.#observer);
    if (call === null) return;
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

  #end(id: number, ending: CallEnding, message?: string): void {
    const { call } = this.#streams.get(id) ?? {};
    this.#streams.delete(id);
    call?.settle?.(ending, message);
    call?.end?.();
  }
}

function requestHeadOf(fields: readonly string[]): RequestHead {
  const timeoutMs = parseTimeout(fieldOf(fields, "grpc-timeout") ?? "");
  const isOwnClient = fieldOf(fields, "user-agent")?.startsWith("grpc-ts-faultline/") === true;
  const resemblesProbe = isOwnClient && timeoutMs === PROBE_TIMEOUT_MS && fieldOf(fields, "hasleader") === "true";
  const notice = isOwnClient ? parseNotice(fieldOf(fields, HELD_CALLS_KEY) ?? "") : null;
  return { path: fieldOf(fields, ":path") ?? "", timeoutMs, resemblesProbe, notice };
}

/** What a response's headers mean if they are its last. */
function statusOf(fields: readonly string[]): CallStatus {
  const status = fieldOf(fields, "grpc-status");
  if (status === undefined) return { ending: "unserved" };
  const message = decodeMessage(fieldOf(fields, "grpc-message") ?? "");
  return { ending: endingOfStatus(Number(status), message), message };
}

/** `fields` has names and values in turn. */
function fieldOf(fields: readonly string[], name: string): string | undefined {
  for (let i = 0; i < fields.length; i += 2) if (fields[i] === name) return fields[i + 1];
  return undefined;
}

function messageReader(): MessageReader {
  return new MessageReader(MESSAGE_MAX_BYTES, (bytes) => unzipSync(bytes, { maxOutputLength: MESSAGE_MAX_BYTES }));
}
