/** Splits both directions of an HTTP/1.1 connection to etcd's JSON gateway into calls and their messages. */
import { methodAt } from "../../../../proto/gateway-paths.ts";
import { fromJson } from "../../../../proto/json.ts";
import { JsonError } from "../../../../proto/json-scanner.ts";
import type { CallStatus, ConnectionObserver } from "../../model/calls.ts";
import type { TrafficListener } from "../../model/traffic-events.ts";
import { type Call, MESSAGE_MAX_BYTES, openCall, PENDING_MAX } from "./calls.ts";
import { endingOfHttpStatus, statusOfJsonError } from "./endings.ts";
import { Http1Splitter } from "./http1.ts";
import { type MeasuredCall, measured } from "./measured.ts";

interface Exchange {
  readonly call: MeasuredCall | null;
  readonly isHead: boolean;
  /** Each message of the response is wrapped in `result` or `error`. */
  readonly isStream: boolean;
}

/** `request` and `response` throw on bytes that are not HTTP. */
export class JsonTap {
  readonly #emit: TrafficListener;
  readonly #observer: ConnectionObserver;
  /** The requests whose response has not begun, oldest first. */
  readonly #pending: Exchange[] = [];
  #responding: MeasuredCall | null = null;
  /** What the response has said so far. */
  #status: CallStatus = { ending: "answered" };
  #requestBody: ObjectSplitter | undefined;
  #responseBody: ObjectSplitter | undefined;
  readonly #requests = new Http1Splitter("request", {
    begin: (line) => this.#beginRequest(line),
    body: (text) => this.#requestBody?.push(text),
    end: () => undefined,
  });
  readonly #responses = new Http1Splitter("response", {
    begin: (line) => this.#beginResponse(line),
    body: (text) => this.#responseBody?.push(text),
    end: () => this.#endResponse(this.#status),
  });

  constructor(emit: TrafficListener, observer: ConnectionObserver) {
    this.#emit = emit;
    this.#observer = observer;
    observer.reached("http");
  }

  request(bytes: Buffer): void {
    this.#requests.push(bytes);
  }

  response(bytes: Buffer): void {
    this.#responses.push(bytes);
  }

  close(): void {
    this.#endResponse({ ending: "disconnected" });
    for (const { call } of this.#pending.splice(0)) call?.end?.();
  }

  #beginRequest(line: string): boolean {
    const [, verb, target] = /^([A-Z]+) (\S+) HTTP\/1\.[01]$/.exec(line) ?? [];
    if (target === undefined) throw new Error("not an HTTP request");
    if (this.#pending.length >= PENDING_MAX) throw new Error("too many open calls");
    const { pathname } = new URL(target, "http://member");
    const method = methodAt(pathname.replace(/^\/v3alpha\//, "/v3/"));
    const path = method?.path ?? pathname;
    const call = measured({ path, timeoutMs: null }, openCall(path, this.#emit), this.#observer);
    this.#pending.push({ call, isHead: verb === "HEAD", isStream: method?.responseStream === true });
    this.#requestBody = this.#bodyFor(call?.request, false);
    return true;
  }

  #beginResponse(line: string): boolean {
    const status = Number(/^HTTP\/1\.[01] (\d{3})/.exec(line)?.[1]);
    if (status === 100) return false;
    const exchange = this.#pending.shift();
    // 101 switches to WebSocket.
    if (exchange === undefined || Number.isNaN(status) || status === 101) throw new Error("not an HTTP response");
    const { call, isHead, isStream } = exchange;
    this.#responding = call;
    this.#status = { ending: endingOfHttpStatus(status) };
    if (status < 300) {
      call?.succeeded?.();
      this.#responseBody = this.#bodyFor(call?.response, isStream);
    } else if (call?.settle !== undefined) this.#responseBody = new ObjectSplitter((object) => this.#readError(object));
    // In HTTP/1.0, a complete response may end only with its connection, which would count as an error.
    if (line.startsWith("HTTP/1.0") && !isStream) call?.settle?.(this.#status.ending);
    return !isHead && status !== 204 && status !== 304;
  }

  #readError(object: string): void {
    this.#status = statusOfJsonError(object) ?? this.#status;
  }

  #endResponse({ ending, message }: CallStatus): void {
    this.#responding?.settle?.(ending, message);
    this.#responding?.end?.();
    this.#responding = null;
    this.#responseBody = undefined;
  }

  #bodyFor(read: Call["request"], isWrapped: boolean): ObjectSplitter | undefined {
    if (read === undefined) return undefined;
    return new ObjectSplitter((object) => {
      const message = isWrapped ? /^\{\s*"result"\s*:(.*)\}$/s.exec(object)?.[1] : object;
      try {
        if (message === undefined) this.#readError(object);
        else read((codec) => fromJson(codec, message));
      } catch (error) {
        if (!(error instanceof JsonError)) throw error;
        // Some versions of etcd accept more than the standard mapping. The connection's framing is still intact.
        this.#emit({ kind: "unreadable", reason: "JSON that could not be decoded" });
      }
    });
  }
}

/** Finds the ends of concatenated JSON objects, which need not coincide with those of lines or chunks. */
class ObjectSplitter {
  readonly #deliver: (object: string) => void;
  #partial = "";
  #depth = 0;
  #isInString = false;
  #isEscaped = false;

  constructor(deliver: (object: string) => void) {
    this.#deliver = deliver;
  }

  push(text: string): void {
    let start = 0;
    for (let at = 0; at < text.length; at++) {
      if (!this.#endsObject(text.charAt(at))) continue;
      this.#deliver((this.#partial + text.slice(start, at + 1)).trim());
      this.#partial = "";
      start = at + 1;
    }
    this.#partial += text.slice(start);
    if (this.#partial.length > MESSAGE_MAX_BYTES) throw new Error("a message is too large");
  }

  #endsObject(character: string): boolean {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (character === '"') this.#isInString = !this.#isInString;
    else if (this.#isInString) this.#isEscaped = character === "\\";
    else if (character === "{") this.#depth++;
    else if (character === "}") return --this.#depth === 0;
    return false;
  }
}
