/**
 * The HTTP API of the embedded Toxiproxy: routes, responses and errors as in Shopify's server, plus extensions under
 * /x/.
 */
import { createHash, randomUUID, timingSafeEqual } from "node:crypto";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { posix } from "node:path";
import { ApiError, badRequestBody } from "./errors.ts";
import type { EventLog } from "./events.ts";
import { decode, decodeObject, encode } from "./json.ts";
import type { Metrics } from "./metrics.ts";
import type { PopulateResult, Proxies } from "./proxies.ts";
import type { ProxyJson } from "./proxy.ts";

/** The Toxiproxy release that this server is compatible with, and a suffix that identifies it. */
export const VERSION = "2.12.0-faultline";

const BODY_MAX_BYTES: number = 4 * 1024 * 1024;
const READ_TIMEOUT_MS = 15_000;
const KEEP_ALIVE_TIMEOUT_MS = 60_000;
const JSON_TYPE = "application/json";
const TEXT_TYPE = "text/plain; charset=utf-8";

interface Reply {
  readonly status: number;
  readonly type?: string;
  readonly nosniff?: boolean;
  readonly body?: string;
}

interface Request {
  readonly proxy: string;
  readonly toxic: string;
  readonly query: URLSearchParams;
  readonly body: string;
}

/** The server state that the handlers work on. */
export interface ServerState {
  readonly proxies: Proxies;
  readonly events: EventLog;
  readonly metrics: Metrics;
}

type Handler = (state: ServerState, request: Request) => Promise<Reply> | Reply;

interface Route {
  readonly path: RegExp;
  /** The handlers by HTTP method. The key "*" matches any other method. */
  readonly methods: Readonly<Record<string, Handler>>;
}

const json = (status: number, value: unknown): Reply => ({ status, type: JSON_TYPE, body: encode(value) });
const NO_CONTENT: Reply = { status: 204 };

// Look up the proxy and toxic before decoding the body, so that 404 takes precedence over 400.
const updateProxy: Handler = async ({ proxies }, { proxy, body }) => {
  proxies.get(proxy);
  return json(200, (await proxies.update(proxy, decodeObject(body))).json());
};
const updateToxic: Handler = ({ proxies }, { proxy, toxic, body }) => {
  const owner = proxies.get(proxy);
  owner.toxic(toxic);
  return json(200, owner.updateToxic(toxic, decodeObject(body)));
};

const ROUTES: readonly Route[] = [
  {
    path: /^\/version$/,
    methods: {
      GET: () => ({ status: 200, type: "application/json;charset=utf-8", body: `{"version": "${VERSION}"}\n` }),
    },
  },
  {
    path: /^\/reset$/,
    methods: {
      POST: async ({ proxies }) => {
        await proxies.reset();
        return NO_CONTENT;
      },
    },
  },
  { path: /^\/populate$/, methods: { POST: populate } },
  {
    path: /^\/proxies$/,
    methods: {
      GET: ({ proxies }) => ({ status: 200, type: JSON_TYPE, body: byName(proxies.all()) }),
      POST: async ({ proxies }, { body }) => json(201, (await proxies.create(decodeObject(body))).json()),
    },
  },
  {
    path: /^\/proxies\/(?<proxy>[^/]+)$/,
    methods: {
      GET: ({ proxies }, { proxy }) => json(200, proxies.get(proxy).json()),
      POST: updateProxy,
      PATCH: updateProxy,
      DELETE: async ({ proxies }, { proxy }) => {
        await proxies.remove(proxy);
        return NO_CONTENT;
      },
    },
  },
  {
    path: /^\/proxies\/(?<proxy>[^/]+)\/toxics$/,
    methods: {
      GET: ({ proxies }, { proxy }) => json(200, proxies.get(proxy).toxics()),
      POST: async ({ proxies }, { proxy, body }) =>
        json(200, await proxies.addToxic(proxies.get(proxy), decodeObject(body))),
    },
  },
  {
    path: /^\/proxies\/(?<proxy>[^/]+)\/toxics\/(?<toxic>[^/]+)$/,
    methods: {
      GET: ({ proxies }, { proxy, toxic }) => json(200, proxies.get(proxy).toxic(toxic)),
      POST: updateToxic,
      PATCH: updateToxic,
      DELETE: ({ proxies }, { proxy, toxic }) => {
        proxies.get(proxy).removeToxic(toxic);
        return NO_CONTENT;
      },
    },
  },
  {
    path: /^\/x\/events$/,
    methods: { GET: ({ events }, { query }) => json(200, events.since(Number(query.get("after") ?? 0) || 0)) },
  },
  { path: /^\/x\/traffic$/, methods: { GET: ({ proxies }) => json(200, proxies.traffic()) } },
  { path: /^\/x\/delays$/, methods: { GET: ({ proxies }) => json(200, proxies.delays()) } },
  { path: /^\/x\/connections$/, methods: { GET: ({ proxies }) => json(200, proxies.connections()) } },
  {
    path: /^\/x\/proxies\/(?<proxy>[^/]+)\/stall$/,
    methods: {
      GET: ({ proxies }, { proxy }) => json(200, { stalled: proxies.get(proxy).stalled }),
      POST: ({ proxies }, { proxy }) => {
        proxies.get(proxy).stall();
        return json(200, { stalled: true });
      },
      DELETE: ({ proxies }, { proxy }) => {
        proxies.get(proxy).resume();
        return NO_CONTENT;
      },
    },
  },
];

/** The /metrics route, served only if a metrics flag is set. */
const METRICS_ROUTE: Route = {
  path: /^\/metrics$/,
  methods: {
    "*": async ({ metrics }) => ({
      status: 200,
      type: "text/plain; version=0.0.4; charset=utf-8",
      body: await metrics.text(),
    }),
  },
};

/** Builds the JSON by hand, because a JavaScript object would move numeric names to the front. */
function byName(proxies: readonly ProxyJson[]): string {
  return `{${proxies.map((proxy) => `${encode(proxy.name)}:${encode(proxy)}`).join(",")}}`;
}

/** Unlike other endpoints, returns errors as application/json, together with the proxies created before the error. */
async function populate({ proxies }: ServerState, { body }: Request): Promise<Reply> {
  const result = await populateOrError(proxies, body);
  // Go encodes a nil slice as null.
  const done = result.proxies.length === 0 ? null : result.proxies;
  if (result.error === null) return json(201, { proxies: done });
  const { message, status } = result.error;
  return json(status, { error: message, status, proxies: done });
}

async function populateOrError(proxies: Proxies, body: string): Promise<PopulateResult> {
  try {
    return await proxies.populate(decode(body));
  } catch (error) {
    if (error instanceof ApiError) return { proxies: [], error };
    throw error;
  }
}

/**
 * Creates the HTTP server. Requests are handled one at a time, in the order in which their bodies arrive. With a
 * `token`, the API is under /TOKEN/ and everything else gets 401, so any Toxiproxy client can use it through its URL.
 */
export function createApi(state: ServerState, token?: string): Server {
  let tail: Promise<void> = Promise.resolve();
  const server = createServer({ requestTimeout: READ_TIMEOUT_MS, keepAliveTimeout: KEEP_ALIVE_TIMEOUT_MS });
  server.on("request", async (incoming, response) => {
    const [, given = ""] = (incoming.url ?? "").split(/[/?]/, 2);
    if (token !== undefined && !timingSafeEqual(digestOf(given), digestOf(token))) {
      response.setHeader("connection", "close");
      return send(response, plainError(401, encode({ error: "token required", status: 401 })));
    }
    try {
      const body = await readBody(incoming);
      tail = tail.then(() => handle(state, incoming, token === undefined ? "" : `/${token}`, body, response));
    } catch {
      response.destroy();
    }
  });
  return server;
}

const digestOf = (text: string): Buffer => createHash("sha256").update(text).digest();

async function handle(
  state: ServerState,
  incoming: IncomingMessage,
  root: string,
  body: string | ApiError,
  response: ServerResponse,
): Promise<void> {
  const [rawPath = "/", query] = (incoming.url ?? "/").split("?", 2);
  const path = decodePath(rawPath.slice(root.length) || "/");
  if (path === null) return send(response, { status: 400, type: TEXT_TYPE, body: "400 Bad Request" });
  const clean = posix.normalize(path);
  if (clean !== path) {
    response.setHeader("location", root + encodeURI(clean) + (query === undefined ? "" : `?${query}`));
    return send(response, { status: 301 });
  }
  const routes = state.metrics.wanted ? [...ROUTES, METRICS_ROUTE] : ROUTES;
  const route = routes.find((candidate) => candidate.path.test(path));
  if (route === undefined) return send(response, plainError(404, "404 page not found"));
  const handler = route.methods[incoming.method ?? ""] ?? route.methods["*"];
  if (handler === undefined) return send(response, { status: 405 });
  response.setHeader("x-toxiproxy-request-id", randomUUID());
  if ((incoming.headers["user-agent"] ?? "").startsWith("Mozilla/"))
    return send(response, plainError(403, "User agent not allowed"));
  const { proxy = "", toxic = "" } = route.path.exec(path)?.groups ?? {};
  try {
    if (body instanceof ApiError) throw body;
    send(response, await handler(state, { proxy, toxic, query: new URLSearchParams(query), body }));
  } catch (error) {
    const status = error instanceof ApiError ? error.status : 500;
    const message = error instanceof Error ? error.message : String(error);
    send(response, plainError(status, encode({ error: message, status })));
  }
}

const plainError = (status: number, text: string): Reply => ({
  status,
  type: TEXT_TYPE,
  nosniff: true,
  body: `${text}\n`,
});

function send(response: ServerResponse, reply: Reply): void {
  response.statusCode = reply.status;
  if (reply.nosniff === true) response.setHeader("x-content-type-options", "nosniff");
  if (reply.type !== undefined) response.setHeader("content-type", reply.type);
  response.end(reply.body ?? "");
}

function decodePath(raw: string): string | null {
  try {
    return decodeURIComponent(raw);
  } catch {
    return null;
  }
}

/** Returns the body, or an error if it is too large. Rejects if the client disconnects. */
async function readBody(incoming: IncomingMessage): Promise<string | ApiError> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const part of incoming as AsyncIterable<Buffer>) {
    size += part.length;
    if (size <= BODY_MAX_BYTES) parts.push(part);
  }
  return size > BODY_MAX_BYTES ? badRequestBody("http: request body too large") : Buffer.concat(parts).toString("utf8");
}
