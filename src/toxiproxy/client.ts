/** The harness's client for the Toxiproxy HTTP API. */

import { type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http";
import { text as readText } from "node:stream/consumers";
import { Toxiproxy } from "toxiproxy-node-client";
import { messageOf } from "../base/error-message.ts";
import type { ConnectionPorts } from "./connection.ts";
import type { EventsPage } from "./events.ts";
import type { DelaysJson } from "./toxic.ts";
import type { TrafficJson } from "./traffic.ts";

const REQUEST_TIMEOUT_MS = 10_000;

export interface ProxySpec {
  readonly name: string;
  /** The address to listen on; "127.0.0.1:0" picks a free port. */
  readonly listen: string;
  readonly upstream: string;
}

export interface ProxyState extends ProxySpec {
  readonly enabled: boolean;
}

/** The attributes of each toxic type, under the API's names. */
export type ToxicSettings =
  | { readonly type: "noop"; readonly attributes: Readonly<Record<string, never>> }
  | {
      readonly type: "tcp_loss";
      readonly attributes: { readonly ppm: number; readonly rtt_us: number };
    }
  | {
      readonly type: "precise_latency";
      readonly attributes: { readonly latency_us: number; readonly jitter_us: number };
    }
  | { readonly type: "latency"; readonly attributes: { readonly latency: number; readonly jitter: number } }
  | { readonly type: "bandwidth"; readonly attributes: { readonly rate: number } }
  | { readonly type: "timeout" | "reset_peer"; readonly attributes: { readonly timeout: number } }
  | { readonly type: "slow_close"; readonly attributes: { readonly delay: number } }
  | { readonly type: "limit_data"; readonly attributes: { readonly bytes: number } }
  | {
      readonly type: "slicer";
      readonly attributes: { readonly average_size: number; readonly size_variation: number; readonly delay: number };
    };

export type ToxicSpec = ToxicSettings & {
  readonly name: string;
  readonly stream: "upstream" | "downstream";
  /** The probability, in [0, 1], that the toxic is active on a connection. */
  readonly toxicity: number;
};

/** `toxiproxy-node-client` passes any type on, but its declarations lack these. */
type ListedToxic = Exclude<ToxicSpec, { readonly type: "noop" | "tcp_loss" | "precise_latency" }>;

/** A failed API request. `status` is null if there was no HTTP error status, as when the server is unreachable. */
export class ToxiproxyRequestError extends Error {
  override readonly name = "ToxiproxyRequestError";
  readonly status: number | null;

  constructor(what: string, status: number | null, text: string) {
    super(`toxiproxy: ${what}: ${text}`);
    this.status = status;
  }
}

/**
 * Controls the embedded server or Shopify's through `toxiproxy-node-client`. Every method throws ToxiproxyRequestError.
 * Proxies and toxics are addressed by name, so there is no cached state to go stale.
 */
export class ToxiproxyClient {
  readonly url: string;
  readonly #toxiproxy: Toxiproxy;

  /** `token` is the bearer token of a server that was started with TOXIPROXY_AUTH_TOKEN. */
  constructor(url: string, token?: string) {
    this.url = url.replace(/\/+$/, "");
    this.#toxiproxy = new Toxiproxy(this.url);
    // Replace the HTTP client of `toxiproxy-node-client`, which drops the server's status and error text. Its type has
    // private members, hence the cast.
    this.#toxiproxy.api = new HttpClient(this.url, token) as unknown as Toxiproxy["api"];
  }

  async version(): Promise<string> {
    const response = await this.#toxiproxy.getVersion();
    // The response is JSON, except from old servers (2.5), which send the bare version.
    return /"version":\s*"([^"]*)"/.exec(response)?.[1] ?? response.trim();
  }

  /** Creates or replaces proxies. Returns them, with their bound addresses, in the order of `specs`. */
  async populate(specs: readonly ProxySpec[]): Promise<readonly ProxyState[]> {
    // `toxiproxy-node-client` cannot parse the server's response to an empty list.
    if (specs.length === 0) return [];
    const proxies = await this.#toxiproxy.populate(specs.map((spec) => ({ ...spec, enabled: true })));
    return specs.map((spec) => {
      const proxy = proxies[spec.name];
      if (proxy === undefined) throw new ToxiproxyRequestError("populate", null, `the response lacks ${spec.name}`);
      return state(proxy);
    });
  }

  async proxies(): Promise<readonly ProxyState[]> {
    return Object.values(await this.#toxiproxy.getAll()).map(state);
  }

  /** Disabling a proxy closes its connections and refuses new ones. */
  async setEnabled(proxy: string, enabled: boolean): Promise<ProxyState> {
    const current = await this.#toxiproxy.get(proxy);
    return state(await current.update({ enabled, listen: current.listen, upstream: current.upstream }));
  }

  async removeProxy(proxy: string): Promise<void> {
    await (await this.#toxiproxy.get(proxy)).remove();
  }

  async addToxic(proxy: string, toxic: ToxicSpec): Promise<void> {
    await (await this.#toxiproxy.get(proxy)).addToxic<ToxicSpec["attributes"]>(toxic as ListedToxic);
  }

  async updateToxic(proxy: string, toxic: ToxicSpec): Promise<void> {
    const current = await (await this.#toxiproxy.get(proxy)).getToxic<ToxicSpec["attributes"]>(toxic.name);
    await current.update(toxic as ListedToxic);
  }

  /** The names of a proxy's toxics. */
  async toxics(proxy: string): Promise<readonly string[]> {
    const url = `${this.url}/proxies/${encodeURIComponent(proxy)}/toxics`;
    return (await this.#toxiproxy.api.get<readonly { readonly name: string }[]>(url)).data.map(({ name }) => name);
  }

  /** Embedded server only: the number of packets that a `tcp_loss` toxic has lost. */
  async lostPackets(proxy: string, toxic: string): Promise<number> {
    return await this.#toxicCount(proxy, toxic, "lost");
  }

  /** Embedded server only: the most that one connection has sent through a `tcp_loss` toxic in a second. */
  async peakBytesPerSecond(proxy: string, toxic: string): Promise<number> {
    return await this.#toxicCount(proxy, toxic, "peakBytesPerSecond");
  }

  async #toxicCount(proxy: string, toxic: string, field: string): Promise<number> {
    const url = `${this.url}/proxies/${encodeURIComponent(proxy)}/toxics/${encodeURIComponent(toxic)}`;
    return (await this.#toxiproxy.api.get<Readonly<Record<string, number>>>(url)).data[field] ?? 0;
  }

  /** Removes a toxic. Also succeeds if it does not exist. */
  async removeToxic(proxy: string, toxic: string): Promise<void> {
    try {
      await (await (await this.#toxiproxy.get(proxy)).getToxic(toxic)).remove();
    } catch (error) {
      if (!(error instanceof ToxiproxyRequestError && error.status === 404)) throw error;
    }
  }

  /** Enables every proxy, removes all toxics and ends all stalls. */
  async reset(): Promise<void> {
    await this.#toxiproxy.reset();
  }

  /** Embedded server only (Shopify's returns 404): freezes all connections, new ones included, until `resume`. */
  async stall(proxy: string): Promise<void> {
    await this.#toxiproxy.api.post(this.#stallUrl(proxy));
  }

  /** Ends a stall. No bytes are lost. */
  async resume(proxy: string): Promise<void> {
    await this.#toxiproxy.api.delete(this.#stallUrl(proxy));
  }

  /** Embedded server only (Shopify's returns 404): the events with a sequence number above `after`. */
  async events(after = 0): Promise<EventsPage> {
    return (await this.#toxiproxy.api.get<EventsPage>(`${this.url}/x/events?after=${after}`)).data;
  }

  /**
   * The byte and connection counts of each proxy, by name. Returns null for Shopify's server, which lacks this
   * endpoint.
   */
  async traffic(): Promise<Readonly<Record<string, TrafficJson>> | null> {
    return await this.#extension("traffic");
  }

  /** The measured delays of each proxy, by name. Returns null for Shopify's server. */
  async delays(): Promise<Readonly<Record<string, DelaysJson>> | null> {
    return await this.#extension("delays");
  }

  /** Whether this is the embedded server, which has the toxics `tcp_loss` and `precise_latency`. */
  async isEmbedded(): Promise<boolean> {
    return (await this.delays()) !== null;
  }

  async #extension<Json>(name: string): Promise<Json | null> {
    try {
      return (await this.#toxiproxy.api.get<Json>(`${this.url}/x/${name}`)).data;
    } catch (error) {
      if (error instanceof ToxiproxyRequestError && error.status === 404) return null;
      throw error;
    }
  }

  /** The open connections of each proxy, by name. Only the embedded server has this endpoint. */
  async connections(): Promise<Readonly<Record<string, readonly ConnectionPorts[]>>> {
    return (await this.#toxiproxy.api.get<Record<string, ConnectionPorts[]>>(`${this.url}/x/connections`)).data;
  }

  #stallUrl(proxy: string): string {
    return `${this.url}/x/proxies/${encodeURIComponent(proxy)}/stall`;
  }
}

function state({ name, listen, upstream, enabled }: ProxyState): ProxyState {
  return { name, listen, upstream, enabled };
}

/**
 * Replaces the HTTP client of `toxiproxy-node-client`. Adds a timeout, and puts the server's status and text into
 * errors.
 */
class HttpClient {
  readonly #root: string;
  readonly #headers: OutgoingHttpHeaders;

  constructor(root: string, token: string | undefined) {
    this.#root = root;
    this.#headers = {
      "content-type": "application/json",
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    };
  }

  async get<T>(url: string): Promise<{ data: T }> {
    return this.#request("GET", url);
  }

  async post<T>(url: string, body?: unknown): Promise<{ data: T }> {
    return this.#request("POST", url, body);
  }

  async delete(url: string): Promise<void> {
    await this.#send("DELETE", url);
  }

  async getText(url: string): Promise<string> {
    return this.#send("GET", url);
  }

  async #request<T>(method: string, url: string, body?: unknown): Promise<{ data: T }> {
    const text = await this.#send(method, url, body);
    return { data: (text === "" ? undefined : JSON.parse(text)) as T };
  }

  async #send(method: string, url: string, body?: unknown): Promise<string> {
    // The root is left out, because it may hold a token.
    const what = `${method} ${url.slice(this.#root.length).split("?", 1)[0]}`;
    const { status, text } = await exchange(method, url, this.#headers, body).catch((error: Error) => {
      // An abort has the timeout as its cause.
      throw new ToxiproxyRequestError(what, null, messageOf(error.cause ?? error));
    });
    if (status >= 200 && status < 300) return text;
    throw new ToxiproxyRequestError(what, status, `${status} ${errorText(text)}`);
  }
}

/**
 * Sends one request on a connection of its own. The library runs in an application's process, where `fetch` may be
 * mocked or lead through a proxy. Its first call would also set a global dispatcher, and compile an HTTP parser.
 */
async function exchange(
  method: string,
  url: string,
  headers: OutgoingHttpHeaders,
  body: unknown,
): Promise<{ status: number; text: string }> {
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { method, headers, signal, agent: false }, resolve).on("error", reject).end(JSON.stringify(body));
  });
  return { status: response.statusCode as number, text: await readText(response) };
}

function errorText(body: string): string {
  try {
    const parsed: unknown = JSON.parse(body);
    if (typeof parsed === "object" && parsed !== null && "error" in parsed) return String(parsed.error);
  } catch {
    // Some error responses are plain text.
  }
  return body.trim();
}
