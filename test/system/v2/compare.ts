/**
 * Sends the same v2 requests to etcd-ts and Go etcd, and compares the responses byte for byte, except for times, the
 * order of unsorted listings and the Raft position. Waits stay open while the requests of a round run.
 */
import assert from "node:assert/strict";
import type { Prng } from "../../../src/base/prng.ts";
import { eventually } from "../../support/etcd-server.ts";
import type { V2Client, V2Request, V2Response } from "./client.ts";
import { NAMES, randomKey, randomRequest, TTL_UNIT, type Written } from "./generate.ts";

type Pair<Item> = readonly [ours: Item, theirs: Item];

const ROUND_REQUESTS = 150;
/** How far `waitIndex` may lie in the future. */
const FUTURE_MAX = 3;
const LAST_VALUE = "end-of-round";

export class Comparison {
  /** How often each action, error code and redirect was seen, with the prefix "wait " if a wait returned it. */
  readonly seen: Map<string, number> = new Map();
  requests = 0;
  readonly #clients: Pair<V2Client>;
  readonly #prng: Prng;
  #recent: readonly Written[] = [];
  #waits: { readonly key: string; readonly request: V2Request; readonly responses: Pair<V2Response> }[] = [];
  #index = 0;

  constructor(clients: Pair<V2Client>, prng: Prng) {
    this.#clients = clients;
    this.#prng = prng;
  }

  /** Runs random requests and waits, and ends with an empty tree. Throws `AssertionError` at the first difference. */
  async round(withExpiry: boolean): Promise<void> {
    for (let i = 0; i < ROUND_REQUESTS; i++) {
      if (this.#prng.float() < 0.07) await this.#beginWait();
      else await this.send(randomRequest(this.#prng, this.#recent));
    }
    if (withExpiry) await this.#expire();
    await this.send({ method: "GET", path: "/v2/keys?recursive=true&sorted=true" });
    await this.#endWaits();
    this.#recent = [];
  }

  /** Pushes all earlier events out of the history, with identical writes whose order makes no difference. */
  async flood(): Promise<void> {
    const writes = (client: V2Client) =>
      Array.from({ length: 1000 }, () => client.send({ method: "POST", path: "/v2/keys/flood" }));
    await Promise.all(this.#clients.flatMap(writes));
    await this.send({ method: "GET", path: "/v2/keys/flood?sorted=true" });
    for (const back of [999, 1000])
      await this.send({ method: "GET", path: `/v2/keys?wait=true&recursive=true&waitIndex=${this.#index - back}` });
    await this.send({ method: "DELETE", path: "/v2/keys/flood?recursive=true" });
  }

  /** Sends one request to both servers, compares the responses, and returns that of etcd-ts. */
  async send(request: V2Request): Promise<V2Response> {
    const responses = await this.#both((client) => client.send(request));
    this.#compare(request, responses, "");
    const [{ status, headers }] = responses;
    this.#index = Math.max(this.#index, Number(headers["x-etcd-index"] ?? 0));
    const [, key, rest = ""] = /^\/v2\/keys([^?]*)(.*)/.exec(request.path) ?? [];
    if (request.method === "PUT" && status < 300 && key !== undefined) {
      const value = /[?&]value=([^&]*)/.exec(`&${request.body}${rest}`.replace("?", "&"))?.[1] ?? "";
      this.#recent = [...this.#recent.slice(-3), { key: key.replace(/\/$/, ""), value, index: this.#index }];
    }
    return responses[0];
  }

  #both(send: (client: V2Client) => Promise<V2Response>): Promise<Pair<V2Response>> {
    this.requests++;
    return Promise.all([send(this.#clients[0]), send(this.#clients[1])]);
  }

  async #beginWait(): Promise<void> {
    const prng = this.#prng;
    const key = randomKey(prng, this.#recent);
    const recursive = key === "" || prng.float() < 0.5;
    const stream = prng.float() < 0.3;
    // Go etcd sends a stream only one event if it finds that in the history.
    const past = stream ? [] : [this.#index - prng.below(30), this.#index - 995 - prng.below(10)];
    const waitIndex = Math.max(0, prng.pick([0, this.#index + 1 + prng.below(FUTURE_MAX), ...past]));
    const path = `/v2/keys${key}?wait=true&recursive=${recursive}&stream=${stream}&waitIndex=${waitIndex}`;
    const request = { method: "GET", path };
    this.#waits.push({ key, request, responses: await this.#both((client) => client.open(request)) });
  }

  /** Gives a file or directory a TTL of 0, and waits for its expiry. */
  async #expire(): Promise<void> {
    const path = `/v2/keys/${this.#prng.pick(NAMES.slice(0, 2))}`;
    const { status } = await this.send({ method: "PUT", path, body: "ttl=0&prevExist=true" });
    if (status === 404) await this.send({ method: "PUT", path, body: "ttl=0" });
    const wait = { method: "GET", path: `${path}?wait=true&waitIndex=${this.#index + 1}` };
    // X-Etcd-Index depends on whether the wait arrived before the expiry, so only a second wait is compared.
    await this.#both((client) => client.send(wait));
    await this.send(wait);
  }

  /** Writes to every key that is waited on, so that no comparison depends on how long the test waits for an event. */
  async #endWaits(): Promise<void> {
    for (let i = 0; i < FUTURE_MAX; i++) await this.send({ method: "PUT", path: "/v2/keys/z" });
    await this.#clear();
    for (const [i, { key, request, responses }] of this.#waits.splice(0).entries()) {
      const last = `${LAST_VALUE}-${i}"`;
      const isOver = ({ isComplete, body }: V2Response): boolean => isComplete || body.includes(last);
      await this.send({ method: "PUT", path: `/v2/keys${key || "/z"}`, body: `value=${last.slice(0, -1)}` });
      await eventually(
        () => responses.every((response) => isOver(response) && response.body.endsWith("\n")),
        () => `the end of ${request.path}: ${JSON.stringify(responses.map(({ body }) => body))}`,
      );
      for (const response of responses) response.close();
      // Go etcd sends a stream the removal of its own node twice.
      responses[1].body = responses[1].body.replace(/^(.*"action":"(?:delete|compareAndDelete|expire)".*\n)\1/gm, "$1");
      this.#compare(request, responses, "wait ");
      // An escaped slash also creates a directory. If that stayed, the write for a later wait on it would fail.
      const [, topName = "z"] = key.split(/\/|%2F/);
      await this.send({ method: "DELETE", path: `/v2/keys/${topName}?recursive=true` });
    }
  }

  async #clear(): Promise<void> {
    const { body } = await this.send({ method: "GET", path: "/v2/keys" });
    const inOrder = [...body.matchAll(/"key":"\/(\d+)"/g)].map((match) => match[1]);
    for (const name of [...NAMES, "z", ...inOrder])
      await this.send({ method: "DELETE", path: `/v2/keys/${name}?recursive=true` });
  }

  #compare(request: V2Request, responses: Pair<V2Response>, prefix: string): void {
    const [ours, theirs] = responses.map((response) => comparable(request, response));
    const context = `request ${this.requests}: ${JSON.stringify(request)}`;
    const text = `${context}\netcd-ts: ${JSON.stringify(ours)}\nGo etcd: ${JSON.stringify(theirs)}`;
    assert.deepEqual(ours, theirs, text);
    const { status, body } = responses[0];
    const kinds = [...body.matchAll(/^\{"(?:action|errorCode)":"?(\w+)/gm)].map((match) => match[1]);
    for (const kind of status === 301 ? ["redirect"] : kinds)
      this.seen.set(prefix + kind, (this.seen.get(prefix + kind) ?? 0) + 1);
  }
}

function comparable({ path }: V2Request, { status, headers, body }: V2Response): object {
  // The HTTP layer's own responses differ in their text.
  if (headers["content-type"] !== "application/json") return { status, location: headers.location };
  const timeless = body.replace(
    /,"expiration":"\d{4}-\d\d-\d\dT[\d:.]+Z"(?:,"ttl":(-?\d+))?/g,
    (_, ttl = 0) => `,"ttl":${Math.round(ttl / TTL_UNIT)}`,
  );
  const isUnsorted = timeless.includes('"nodes":') && !/[?&]sorted=(true|1|TRUE)\b/.test(path);
  return {
    status,
    index: headers["x-etcd-index"],
    has: ["x-etcd-cluster-id", "x-raft-index", "x-raft-term"].filter((name) => name in headers),
    body: isUnsorted ? JSON.stringify(JSON.parse(timeless), sortNodes) : timeless,
  };
}

function sortNodes(name: string, value: unknown): unknown {
  return name === "nodes" ? (value as { key: string }[]).toSorted((a, b) => (a.key < b.key ? -1 : 1)) : value;
}
