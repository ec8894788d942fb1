/** `/v2/keys`: reads, writes and waits. Waits and large listings are streamed as fast as the client reads. */
import type { Clock, Timer } from "../../../env/clock.ts";
import type { Http1Request, Http1Response, StreamedBody } from "../../../grpc/http1.ts";
import { V2Action } from "../../../proto/gen/v2pb.ts";
import { ETCD_ERRORS } from "../../errors.ts";
import type { Knobs } from "../../knobs.ts";
import { isRemoval, isV2Error, type V2Error, type V2Event } from "../model.ts";
import { errorOf, TREE_MAX_BYTES, type V2Member, type V2Read, type V2Service } from "../service.ts";
import type { WaitRequest } from "../waiters.ts";
import { parseForm } from "./form.ts";
import { eventJson, listingJson } from "./json.ts";
import { type KeyRequest, parseKeyRequest } from "./key-request.ts";
import { errorResponse, JSON_TYPE } from "./responses.ts";

/** The total size of the listings being streamed. Each keeps its nodes in memory, even if they are deleted. */
const STREAMING_MAX_BYTES = 4 * TREE_MAX_BYTES;

export class KeysEndpoint {
  readonly #service: V2Service;
  readonly #member: Pick<V2Member, "status">;
  readonly #clock: Clock;
  readonly #listings: Knobs["v2Listing"];
  #streamingBytes = 0;
  /** The event that was last sent to a waiter, so that it is encoded once for all. */
  #lastSent: { readonly event: V2Event; readonly bytes: Uint8Array } | null = null;

  constructor(service: V2Service, member: Pick<V2Member, "status">, clock: Clock, knobs: Knobs) {
    this.#listings = knobs.v2Listing;
    this.#service = service;
    this.#member = member;
    this.#clock = clock;
  }

  async serve(request: Http1Request, key: string): Promise<Http1Response> {
    const form = parseForm(request);
    const parsed = isV2Error(form) ? form : parseKeyRequest(request.method, key, form);
    const response = isV2Error(parsed) ? parsed : await this.#run(request, key, parsed);
    return isV2Error(response) ? errorResponse(response) : response;
  }

  async #run(request: Http1Request, key: string, parsed: KeyRequest): Promise<Http1Response | V2Error> {
    if (parsed.kind === "read") {
      const read = await this.#service.get(key, parsed);
      return isV2Error(read) ? read : this.#listing(request, read, parsed.sorted);
    }
    if (parsed.kind === "wait") {
      const wait = await this.#service.admitWait({ ...parsed, key });
      return isV2Error(wait) ? wait : this.#success(200, wait.startIndex, this.#waitBody(request, wait));
    }
    const event = await this.#service.write(parsed.write);
    if (isV2Error(event)) return event;
    const body = Buffer.from(eventJson(event, !parsed.noValueOnSuccess || isRemoval(event.action)), "latin1");
    const isNew = event.action === V2Action.CREATE || event.previous === null;
    return this.#success(isNew ? 201 : 200, event.node.modifiedIndex, body);
  }

  #success(status: number, index: number, body: Http1Response["body"]): Http1Response {
    const { commitIndex, term } = this.#member.status;
    const indexes = { "x-etcd-index": `${index}`, "x-raft-index": `${commitIndex}`, "x-raft-term": `${term}` };
    return { status, headers: { ...JSON_TYPE, ...indexes }, body };
  }

  #listing(request: Http1Request, { listing, bytes, index }: V2Read, sorted: boolean): Http1Response | V2Error {
    const parts = listingJson(listing, sorted, this.#clock.wallMs());
    if (bytes < this.#listings.streamedFromBytes)
      return this.#success(200, index, Buffer.from([...parts].join(""), "latin1"));
    if (request.method === "HEAD") return this.#success(200, index, "");
    if (this.#streamingBytes + bytes > STREAMING_MAX_BYTES) return errorOf(ETCD_ERRORS.tooManyRequests);
    return this.#success(200, index, this.#slicedBody(request, parts, bytes));
  }

  #slicedBody(request: Http1Request, parts: Iterator<string>, bytes: number): StreamedBody {
    return {
      begin: (sink) => {
        let timer: Timer | null = null;
        let isOver = false;
        const release = (): void => {
          if (!isOver) this.#streamingBytes -= bytes;
          isOver = true;
          timer?.cancel();
        };
        const sendSlice = (): void => {
          timer = null;
          const slice = take(parts, this.#listings.sliceBytes);
          const hasRoom = sink.write(Buffer.from(slice, "latin1"));
          if (slice.length < this.#listings.sliceBytes) {
            release();
            sink.end();
          } else if (hasRoom) schedule();
        };
        const schedule = (): void => {
          if (!isOver) timer ??= this.#clock.after(0, sendSlice);
        };
        this.#streamingBytes += bytes;
        request.whenCancelled(release);
        schedule();
        return { drained: schedule };
      },
    };
  }

  /** The headers are sent at once. A wait that ends without an event has an empty body, on which clients wait again. */
  #waitBody(request: Http1Request, wait: WaitRequest): StreamedBody {
    return {
      begin: (sink) => {
        const waiting = this.#service.waiters.add(wait, {
          send: (event) => sink.write(this.#encoded(event)),
          end: () => sink.end(),
        });
        request.whenCancelled(waiting.cancel);
        return { drained: waiting.resume };
      },
    };
  }

  #encoded(event: V2Event): Uint8Array {
    if (this.#lastSent?.event !== event) this.#lastSent = { event, bytes: Buffer.from(eventJson(event), "latin1") };
    return this.#lastSent.bytes;
  }
}

/** Joins parts until there are at least `length` characters, or no parts are left. */
function take(parts: Iterator<string>, length: number): string {
  let text = "";
  for (let part = parts.next(); !part.done; part = parts.next()) {
    text += part.value;
    if (text.length >= length) break;
  }
  return text;
}
