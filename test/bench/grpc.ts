/**
 * Benchmark of CPU per unary call (`npm run program -- bench/grpc`): this package's gRPC layer, node:http2 with
 * hand-written gRPC framing, and @grpc/grpc-js. Every server and client runs in a separate process. Servers are
 * measured with our client and clients against our server, in interleaved rounds. `--smoke` only verifies, within
 * seconds, that the benchmark runs.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { median } from "../../src/harness/stats/median.ts";
import { type Command, KINDS, type Kind, type Reply } from "./grpc/shared.ts";

interface Shape {
  readonly name: string;
  readonly connections: number;
  readonly inFlight: number;
  /** Required ratio of @grpc/grpc-js's server CPU to ours. */
  readonly target: number;
}

const SHAPES: readonly Shape[] = [
  { name: "1 connection x 100 calls in flight", connections: 1, inFlight: 100, target: 15 },
  { name: "100 connections x 1 call in flight", connections: 100, inFlight: 1, target: 4 },
];

interface Pair {
  readonly server: Kind;
  readonly client: Kind;
}

const PAIRS: readonly Pair[] = [
  ...KINDS.map((server): Pair => ({ server, client: "faultline" })),
  ...KINDS.slice(1).map((client): Pair => ({ server: "faultline", client })),
];

interface Run {
  readonly pair: Pair;
  readonly shape: Shape;
  readonly durationMs: number;
}

interface Sample {
  readonly serverMicros: number;
  readonly clientMicros: number;
  readonly perSecond: number;
}

class Child {
  readonly #process: ChildProcess;

  constructor() {
    this.#process = fork(fileURLToPath(new URL("./grpc/child.js", import.meta.url)), { execArgv: [] });
  }

  async send(command: Command): Promise<Reply> {
    this.#process.send(command);
    const [reply] = (await once(this.#process, "message")) as [Reply];
    return reply;
  }

  stop(): void {
    this.#process.disconnect();
  }
}

interface Server {
  readonly child: Child;
  readonly port: number;
}

async function measure(server: Child, port: number, client: Child, run: Run): Promise<Sample> {
  const { pair, shape, durationMs } = run;
  const { connections, inFlight } = shape;
  await client.send({ action: "connect", kind: pair.client, port, connections });
  await client.send({ action: "load", inFlight, durationMs: durationMs / 2 });
  const before = (await server.send({ action: "cpu" })).cpuMicros as number;
  const startMs = performance.now();
  const loaded = await client.send({ action: "load", inFlight, durationMs });
  const seconds = (performance.now() - startMs) / 1_000;
  const after = (await server.send({ action: "cpu" })).cpuMicros as number;
  await client.send({ action: "disconnect" });
  const calls = loaded.calls as number;
  return {
    serverMicros: (after - before) / calls,
    clientMicros: (loaded.cpuMicros as number) / calls,
    perSecond: calls / seconds,
  };
}

function medians(samples: readonly Sample[]): Sample {
  return {
    serverMicros: median(samples.map((sample) => sample.serverMicros)),
    clientMicros: median(samples.map((sample) => sample.clientMicros)),
    perSecond: median(samples.map((sample) => sample.perSecond)),
  };
}

/** Prints one shape's table. Returns true if its target is met. */
function report(shape: Shape, results: ReadonlyMap<Pair, readonly Sample[]>): boolean {
  const of = (pair: Pair): Sample => medians(results.get(pair) as Sample[]);
  const cell = (value: number): string => value.toFixed(2).padStart(10);
  console.log(`\n${shape.name} (CPU microseconds per unary call, medians)`);
  console.log(
    `${"".padEnd(14)}${"server".padStart(10)}${"ratio".padStart(10)}${"client".padStart(10)}${"ratio".padStart(10)}`,
  );
  const ours = of(PAIRS[0] as Pair);
  let ratio = 0;
  for (const kind of KINDS) {
    const asServer = of(PAIRS.find((pair) => pair.server === kind && pair.client === "faultline") as Pair);
    const asClient = of(PAIRS.find((pair) => pair.client === kind && pair.server === "faultline") as Pair);
    ratio = asServer.serverMicros / ours.serverMicros;
    const clientRatio = asClient.clientMicros / ours.clientMicros;
    console.log(
      `${kind.padEnd(14)}${cell(asServer.serverMicros)}${cell(ratio)}${cell(asClient.clientMicros)}${cell(clientRatio)}`,
    );
  }
  const met = ratio >= shape.target;
  console.log(`our client and server: ${Math.round(ours.perSecond)} calls/s`);
  console.log(
    `target: at least ${shape.target}x less server CPU than grpc-js: ${ratio.toFixed(1)}x, ${met ? "PASS" : "FAIL"}`,
  );
  return met;
}

async function main(): Promise<void> {
  const smoke = process.argv.includes("--smoke");
  const rounds = smoke ? 1 : 5;
  const durationMs = smoke ? 150 : 1_000;
  const servers = new Map<Kind, Server>();
  const clients = new Map<Kind, Child>();
  for (const kind of KINDS) {
    const child = new Child();
    // The processes live through all rounds, so that JIT warm-up is not what gets measured.
    clients.set(kind, new Child());
    servers.set(kind, { child, port: (await child.send({ action: "listen", kind })).port as number });
  }
  for (const shape of SHAPES) {
    const results = new Map<Pair, Sample[]>(PAIRS.map((pair) => [pair, []]));
    for (let round = 0; round < rounds; round++) {
      for (const pair of PAIRS) {
        const server = servers.get(pair.server) as Server;
        const client = clients.get(pair.client) as Child;
        results.get(pair)?.push(await measure(server.child, server.port, client, { pair, shape, durationMs }));
      }
    }
    report(shape, results);
  }
  for (const { child } of servers.values()) child.stop();
  for (const child of clients.values()) child.stop();
  if (smoke) console.log("\nsmoke run: too short for meaningful results");
}

await main();
