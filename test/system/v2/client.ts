/** A client for the v2 API that sends paths and forms exactly as given, and servers to use it on. */
import assert from "node:assert/strict";
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { eventually, freePorts, type ServerKind, ServerProcess } from "../../support/etcd-server.ts";
import type { Owner } from "../../support/owner.ts";

export interface V2Request {
  readonly method: string;
  /** The path and query, already escaped. */
  readonly path: string;
  readonly body?: string;
  /** Default: a form. */
  readonly type?: string;
}

export interface V2Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** One character per byte. It grows until `isComplete`. */
  body: string;
  isComplete: boolean;
  /** Resolves when the body has ended, or the connection has closed. */
  readonly ended: Promise<unknown>;
  close(): void;
}

/** A silent connection is closed after this long, so that a missing response fails a test instead of hanging it. */
const SILENCE_TIMEOUT_MS = 60_000;

export class V2Client {
  readonly #url: URL;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 64 });

  constructor(owner: Owner, url: string) {
    this.#url = new URL(url);
    owner.after(async () => this.#agent.destroy());
  }

  /** Resolves as soon as the headers have arrived. */
  async open({ method, path, body = "", type = "application/x-www-form-urlencoded" }: V2Request): Promise<V2Response> {
    const { hostname: host, port } = this.#url;
    const headers = { "content-type": type, "content-length": Buffer.byteLength(body) };
    const message = await new Promise<IncomingMessage>((resolve, reject) => {
      const call = request({ host, port, method, path, headers, agent: this.#agent }, resolve);
      call.setTimeout(SILENCE_TIMEOUT_MS, () => call.destroy());
      call.on("error", reject).end(body);
    });
    const response: V2Response = {
      status: message.statusCode ?? 0,
      headers: message.headers,
      body: "",
      isComplete: false,
      ended: new Promise((resolve) => message.on("close", resolve)),
      close: () => message.destroy(),
    };
    message.setEncoding("latin1");
    message.on("data", (text: string) => {
      response.body += text;
    });
    message.on("end", () => {
      response.isComplete = true;
    });
    return response;
  }

  async send(request: V2Request): Promise<V2Response> {
    const response = await this.open(request);
    await response.ended;
    assert.ok(response.isComplete, `the response to ${request.method} ${request.path} is complete`);
    return response;
  }

  get(path: string): Promise<V2Response> {
    return this.send({ method: "GET", path });
  }

  put(key: string, body: string): Promise<V2Response> {
    return this.send({ method: "PUT", path: `/v2/keys${key}`, body });
  }
}

export interface V2Server {
  readonly server: ServerProcess;
  readonly client: V2Client;
}

/** Starts a single member that serves the v2 API. */
export async function startV2(owner: Owner, kind: ServerKind): Promise<V2Server> {
  const [clientPort, peerPort] = (await freePorts(owner, 2)) as [number, number];
  const flags = ["--enable-v2", "--heartbeat-interval=20", "--election-timeout=200"];
  const server = new ServerProcess(owner, { kind, clientPort, peerPort, flags });
  server.start();
  await server.ready();
  const client = new V2Client(owner, server.clientUrl);
  // Go etcd stores the cluster version, its third change, shortly after it has started to serve.
  await eventually(async () => (await client.get("/v2/keys")).headers["x-etcd-index"] === "3", "the initial index");
  return { server, client };
}
