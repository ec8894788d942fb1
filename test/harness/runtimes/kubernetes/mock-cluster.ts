/**
 * A mock of the API server on 127.0.0.1, with enough state for a whole run. No pod runs: the load pod reports its
 * verdict as soon as it has its request, and hands over reports/example.
 */
import * as crypto from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import type { Metadata, Pod } from "../../../../src/harness/runtimes/kubernetes/api/objects.ts";
import { CHANNEL, type WebSocket } from "../../../../src/harness/runtimes/kubernetes/api/websocket.ts";
import type { PodManifest } from "../../../../src/harness/runtimes/kubernetes/pods/admission.ts";
import { packFiles } from "../../../../src/harness/runtimes/kubernetes/pods/archive.ts";
import { buildOf } from "../../../../src/harness/runtimes/kubernetes/pods/same-build.ts";
import { RUN_FILES } from "../../../../src/harness/stored/run-files.ts";
import { recordLine } from "../../../../src/harness/worker/protocol.ts";
import type { Owner } from "../../../support/owner.ts";

const { WebSocketServer } = createRequire(import.meta.url)("ws");
const BUILD = `faultline ${buildOf(fs, crypto, ".")}\n`;
const FOLDER = packFiles(
  new Map(
    [RUN_FILES.plan, RUN_FILES.events, RUN_FILES.samples, RUN_FILES.verdict].map((name) => [
      name,
      fs.readFileSync(join("reports/example", name)),
    ]),
  ),
);
const RUNNING: Pod["status"] = {
  phase: "Running",
  podIP: "127.0.0.1",
  containerStatuses: [{ name: "main", image: "i", imageID: "one", state: { running: {} } }],
};

export type Stored = Omit<PodManifest, "metadata"> & { metadata: Metadata; status?: Pod["status"] };

export interface Call {
  /** Such as "POST pods", "GET log" or "EXEC pack". */
  readonly kind: string;
  readonly body: Stored;
}

/** A refusal, or "lost": the call takes effect, and the connection breaks before the response is complete. */
export type Fault = readonly [status: number, reason: string, message: string] | "lost";

type Reply = readonly [status: number, body: object];

const statusOf = ([code, reason, message]: Exclude<Fault, "lost">): Reply => [
  code,
  { kind: "Status", code, reason, message },
];

export class MockCluster {
  /** The kinds of the calls so far. */
  readonly calls: string[] = [];
  /** The objects by their path, such as "namespaces/NAME/pods/n1". */
  readonly objects: Map<string, Stored> = new Map();
  fault: (call: Call) => Fault | null = () => null;
  /** What the platform adds to a new namespace. */
  annotations: Readonly<Record<string, string>> = {};
  isViolation = false;
  /** How far the API server's clock is ahead. */
  clockAheadMs = 0;
  kubeconfig = "";
  readonly #sockets = new WebSocketServer({ noServer: true });

  /** Writes a kubeconfig with the context "mock" into `folder`. */
  static async start(owner: Owner, folder: string): Promise<MockCluster> {
    const mock = new MockCluster();
    const server = createServer(
      (request, response) => void mock.#respond(request, response).catch(() => response.destroy()),
    );
    server.on("upgrade", (request, socket, head) => mock.#exec(request, socket, head));
    owner.after(async () => {
      for (const socket of mock.#sockets.clients) socket.terminate();
      server.close().closeAllConnections();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
    const config = {
      clusters: [{ name: "mock", cluster }],
      contexts: [{ name: "mock", context: { cluster: "mock" } }],
    };
    mock.kubeconfig = join(folder, "kubeconfig");
    fs.writeFileSync(mock.kubeconfig, JSON.stringify(config));
    return mock;
  }

  /** The objects of one resource, such as "pods", in all namespaces. */
  all(resource: string): Stored[] {
    return [...this.objects].flatMap(([path, object]) => (path.split("/").at(-2) === resource ? [object] : []));
  }

  #faultOf(kind: string, body: Stored): Fault | null {
    this.calls.push(kind);
    return this.fault({ kind, body });
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://127.0.0.1");
    const path = pathname.replace(/^\/(?:api\/v1\/|apis\/[^/]+\/v1\/)?/, "");
    const body = JSON.parse((await text(request)) || "{}") as Stored;
    const resource = path.split("/").findLast((_, index) => index % 2 === 0);
    const fault = this.#faultOf(`${request.method} ${resource}`, body);
    const isRefused = fault !== null && fault !== "lost";
    const [status, reply] = isRefused ? statusOf(fault) : this.#apply(`${request.method}`, path, searchParams, body);
    if (fault === "lost") return void response.destroy();
    response.writeHead(status, { date: new Date(Date.now() + this.clockAheadMs).toUTCString() });
    if (resource !== "log" || isRefused) return void response.end(JSON.stringify(reply));
    const verdict = this.isViolation ? "FAIL, a stale read" : "PASS, no anomaly";
    const line = recordLine(0, { type: "result", result: { verdict, isViolation: this.isViolation } });
    response.write(`2026-01-01T00:00:00.000000000Z ${line}\n`);
  }

  #apply(method: string, path: string, query: URLSearchParams, body: Stored): Reply {
    const { objects } = this;
    if (path === "version") return [200, { gitVersion: "v1.34.0" }];
    if (path === "selfsubjectaccessreviews") return [201, { status: { allowed: true } }];
    if (method === "POST") return this.#create(path, body, query.has("dryRun"));
    if (method === "GET") {
      const name = /^metadata\.name=(.*)/.exec(query.get("fieldSelector") ?? "")?.[1];
      const items = [...objects].filter(([key, { metadata }]) => key === `${path}/${name ?? metadata.name}`);
      return [200, { items: items.map(([, object]) => object) }];
    }
    const object = objects.get(path);
    if (object === undefined) return statusOf([404, "NotFound", `${path} not found`]);
    if (method === "PATCH") Object.assign(object.metadata.annotations ?? {}, body.metadata.annotations);
    else for (const key of objects.keys()) if (key.startsWith(path)) objects.delete(key);
    return [200, object];
  }

  #create(path: string, body: Stored, isDryRun: boolean): Reply {
    const key = `${path}/${body.metadata.name}`;
    if (this.objects.has(key)) return statusOf([409, "AlreadyExists", `${key} already exists`]);
    const annotations = { ...body.metadata.annotations, ...(path === "namespaces" && this.annotations) };
    const spec = { ...body.spec, nodeName: "node", clusterIP: `10.96.0.${this.objects.size}` };
    const object = { metadata: { ...body.metadata, annotations }, spec, status: RUNNING };
    if (!isDryRun) this.objects.set(key, object);
    return [201, object];
  }

  #exec(request: IncomingMessage, connection: Duplex, head: Buffer): void {
    connection.on("error", () => undefined);
    const command = new URL(request.url ?? "", "http://127.0.0.1").searchParams.getAll("command");
    const action = command.find((word) => word === "pack" || word === "unpack") ?? "check";
    const fault = this.#faultOf(`EXEC ${action}`, {} as Stored);
    if (fault !== null && fault !== "lost") {
      const body = JSON.stringify(statusOf(fault)[1]);
      connection.end(`HTTP/1.1 ${fault[0]} Refused\r\ncontent-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
      return;
    }
    this.#sockets.handleUpgrade(request, connection, head, (socket: WebSocket) => {
      const send = (channel: number, bytes: Buffer, then: () => void): void =>
        socket.send(Buffer.concat([Buffer.of(channel), bytes]), then);
      const output = action === "pack" ? FOLDER : Buffer.from(action === "check" ? BUILD : "");
      const succeed = (): void => send(CHANNEL.status, Buffer.from('{"status":"Success"}'), () => undefined);
      socket.on("error", () => undefined);
      if (fault === "lost") send(CHANNEL.output, output.subarray(0, output.length / 2), () => socket.terminate());
      else send(CHANNEL.output, output, succeed);
    });
  }
}
