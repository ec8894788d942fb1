/** The server's collection of proxies. */

import { Prng } from "../base/prng.ts";
import type { ConnectionPorts } from "./connection.ts";
import type { Context } from "./context.ts";
import { ApiError, missingField, proxyExists, proxyNotFound } from "./errors.ts";
import { asArray, asObject, booleanField, type JsonObject, stringField } from "./json.ts";
import { PreciseClock } from "./precise-clock.ts";
import { type ProxyJson, type ProxySpec, ToxicProxy } from "./proxy.ts";
import type { DelaysJson, ToxicJson } from "./toxic.ts";
import { TOXIC_KINDS } from "./toxics/kinds.ts";
import type { TrafficJson } from "./traffic.ts";

interface ProxyRequest extends ProxySpec {
  readonly enabled: boolean;
}

/** The proxies that `populate` handled, and the error that stopped it, if any. */
export interface PopulateResult {
  readonly proxies: readonly ProxyJson[];
  readonly error: ApiError | null;
}

/** The proxies by name. The caller must not start a change before the previous one has finished. */
export class Proxies {
  readonly #proxies = new Map<string, ToxicProxy>();
  readonly #context: Context;
  readonly #prng: Prng;
  readonly #preciseClock = new PreciseClock();

  constructor(context: Omit<Context, "preciseClock">, seed: number) {
    this.#context = { ...context, preciseClock: this.#preciseClock };
    this.#prng = new Prng(seed);
  }

  /** All proxies, sorted by name. */
  all(): readonly ProxyJson[] {
    const sorted = [...this.#proxies.values()].sort((a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name)));
    return sorted.map((proxy) => proxy.json());
  }

  /** A delay first starts the thread of the precise clock, so that no data waits for that start. */
  async addToxic(proxy: ToxicProxy, body: JsonObject): Promise<ToxicJson> {
    if (TOXIC_KINDS.get(stringField(body, "type") ?? "")?.isDelay) await this.#preciseClock.start();
    return proxy.addToxic(body);
  }

  /** The traffic counts of each proxy, by name (an extension). */
  traffic(): Readonly<Record<string, TrafficJson>> {
    return Object.fromEntries([...this.#proxies].map(([name, proxy]) => [name, proxy.traffic()]));
  }

  /** The measured delays of each proxy, by name (an extension). */
  delays(): Readonly<Record<string, DelaysJson>> {
    return Object.fromEntries([...this.#proxies].map(([name, proxy]) => [name, proxy.delays()]));
  }

  /** The open connections of each proxy, by name (an extension). */
  connections(): Readonly<Record<string, readonly ConnectionPorts[]>> {
    return Object.fromEntries([...this.#proxies].map(([name, proxy]) => [name, proxy.connections()]));
  }

  /** The proxy with this name. Throws ApiError 404 if there is none. */
  get(name: string): ToxicProxy {
    const proxy = this.#proxies.get(name);
    if (proxy === undefined) throw proxyNotFound();
    return proxy;
  }

  /**
   * Creates a proxy from a request body. Throws ApiError 400, 409, or 500 if the address cannot be bound; the proxy is
   * then not created.
   */
  async create(body: JsonObject): Promise<ToxicProxy> {
    const request = readRequest(body);
    if (request.name === "") throw missingField("name");
    if (request.upstream === "") throw missingField("upstream");
    if (this.#proxies.has(request.name)) throw proxyExists();
    return await this.#add(request);
  }

  async update(name: string, body: JsonObject): Promise<ToxicProxy> {
    const proxy = this.get(name);
    await proxy.update({
      listen: stringField(body, "listen") ?? proxy.listen,
      upstream: stringField(body, "upstream") ?? proxy.upstream,
      enabled: booleanField(body, "enabled") ?? proxy.enabled,
    });
    return proxy;
  }

  async remove(name: string): Promise<void> {
    await this.get(name).stop();
    this.#proxies.delete(name);
    this.#context.events.add({ kind: "proxy-removed", proxy: name });
  }

  /**
   * Creates or replaces proxies in order. A proxy with unchanged addresses is kept, with its toxics and `enabled`
   * state. Validates all requests first (throws ApiError 400), and stops at the first proxy that fails to start.
   */
  async populate(body: unknown): Promise<PopulateResult> {
    const requests = asArray(body).map((item) => readRequest(asObject(item)));
    requests.forEach((request, index) => {
      if (request.name === "") throw missingField(`name at proxy ${index + 1}`);
      if (request.upstream === "") throw missingField(`upstream at proxy ${index + 1}`);
    });
    const done: ProxyJson[] = [];
    for (const request of requests) {
      try {
        done.push((await this.#replace(request)).json());
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        return { proxies: done, error };
      }
    }
    return { proxies: done, error: null };
  }

  /**
   * Enables every proxy, removes its toxics and ends its stall. Throws ApiError 500 at the first that fails to start.
   */
  async reset(): Promise<void> {
    for (const proxy of this.#proxies.values()) {
      await proxy.start();
      proxy.removeAllToxics();
      proxy.resume();
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#proxies.values()].map((proxy) => proxy.stop()));
    await this.#preciseClock.close();
  }

  async #replace(request: ProxyRequest): Promise<ToxicProxy> {
    const present = this.#proxies.get(request.name);
    if (present === undefined) return await this.#add(request);
    if (!(await present.differs(request))) return present;
    // If the new proxy fails to start, the old one remains, stopped.
    await present.stop();
    return await this.#add(request);
  }

  async #add(request: ProxyRequest): Promise<ToxicProxy> {
    const proxy = new ToxicProxy(request, this.#context, this.#prng.fork());
    if (request.enabled) await proxy.start();
    this.#proxies.set(proxy.name, proxy);
    return proxy;
  }
}

function readRequest(body: JsonObject): ProxyRequest {
  return {
    name: stringField(body, "name") ?? "",
    listen: stringField(body, "listen") ?? "",
    upstream: stringField(body, "upstream") ?? "",
    enabled: booleanField(body, "enabled") ?? true,
  };
}
