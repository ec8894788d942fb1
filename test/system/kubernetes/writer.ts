/**
 * Runs in a pod, and writes through the Service `etcd`: over the client library's long-lived connection, and over a new
 * HTTP connection each time. A GET on port 8080 returns a `WriterReport`.
 */
import { lookup } from "node:dns/promises";
import { createServer } from "node:http";
import { Etcd } from "../../../src/client/node.ts";

export interface WriterReport {
  /** Writes and failures since the previous report. */
  readonly acknowledged: number;
  readonly failures: readonly string[];
  /** Keys that were ever acknowledged, and are not in the store. */
  readonly lost: readonly string[];
}

const PAUSE_MS = 50;
const TIMEOUT_MS = 5_000;

// Resolved once, so that a lost DNS packet does not count as a failed write.
const endpoint = `${(await lookup("etcd")).address}:2379`;
const etcd = new Etcd({ endpoints: [endpoint], timeoutMs: TIMEOUT_MS });
const keys: string[] = [];
const failures: string[] = [];
let reported = 0;

async function putOverHttp(key: string): Promise<void> {
  const response = await fetch(`http://${endpoint}/v3/kv/put`, {
    method: "POST",
    headers: { connection: "close" },
    body: JSON.stringify({ key: btoa(key) }),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
}

async function write(name: string, put: (key: string) => Promise<unknown>): Promise<void> {
  for (let i = 0; ; i++) {
    const key = `load/${name}/${i}`;
    await put(key).then(
      () => keys.push(key),
      (error: Error) => failures.push(`${new Date().toISOString()} ${key}: ${error.message} ${error.cause ?? ""}`),
    );
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

async function report(): Promise<WriterReport> {
  const written = [...keys];
  const stored = new Set((await etcd.list("load/")).map(({ key }) => key));
  const acknowledged = written.length - reported;
  reported = written.length;
  return { acknowledged, failures: failures.splice(0), lost: written.filter((key) => !stored.has(key)) };
}

createServer((_, response) => {
  report().then(
    (result) => response.end(JSON.stringify(result)),
    (error: Error) => response.writeHead(500).end(error.message),
  );
}).listen(8080);
void write("grpc", (key) => etcd.put(key, ""));
void write("http", putOverHttp);
