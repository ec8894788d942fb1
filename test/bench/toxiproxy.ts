/**
 * Benchmark of proxy overhead: our Toxiproxy, the original Go Toxiproxy (each in a separate process) and a direct
 * connection, in interleaved rounds. The clients and the echo server run in this process. The Go Toxiproxy is located
 * or built as in the conformance test.
 *
 *   npm run bench:toxiproxy [-- --smoke] [-- --rounds 5] [-- --seconds 2] [-- --only overhead|delays]
 *
 * The part `delays` measures round trips of a given length under an open loop, and their CPU. It takes about a minute,
 * and has the options `--round-trips 1,2,10,40` (in ms) and `--rate 600` (messages a second).
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { createHistogram, type RecordableHistogram as Histogram } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Prng } from "../../src/base/prng.ts";
import { halfTripToxic } from "../../src/harness/faults/network/delay-toxics.ts";
import { clientLinks } from "../../src/harness/faults/network/links.ts";
import type { ToxicSpec } from "../../src/toxiproxy/client.ts";
import { findReal, OURS, startProcess, type Target } from "../toxiproxy/servers.ts";

const PING_BYTES = 256;
const BULK_WRITE_BYTES: number = 64 * 1024;
/** The unit of CPU time in /proc/PID/stat: 10 ms on every Linux that Node supports. */
const TICK_MICROS = 10_000;

interface Contender {
  readonly name: string;
  /** The address that reaches the echo server without a toxic. */
  readonly plain: string;
  /** The address that reaches the echo server through the `DELAY` toxic, or null for a direct connection. */
  readonly delayed: string | null;
  /** Returns the proxy's CPU time, or null if there is no proxy or the time cannot be read on this platform. */
  cpuMicros(): number | null;
}

interface Shape {
  readonly name: string;
  readonly unit: string;
  readonly delayed: boolean;
  /**
   * Runs the load. Returns the work done in `durationMs` (round trips or MiB), and records latencies in nanoseconds.
   */
  run(address: string, durationMs: number, latency: Histogram): Promise<number>;
}

const DELAY: ToxicSpec = {
  name: "delay",
  type: "latency",
  stream: "upstream",
  toxicity: 1,
  attributes: { latency: 10, jitter: 0 },
};

/** The embedded proxy's median round trip may exceed the requested one by the larger of these. */
const AIM = { ms: 0.5, share: 0.03 } as const;
/** The messages of an open loop take turns on this many connections. */
const OPEN_CONNECTIONS = 4;

const SHAPES: readonly Shape[] = [
  { name: "1 connection, ping", unit: "trips/s", delayed: false, run: (...run) => pings(1, ...run) },
  { name: "32 connections, ping", unit: "trips/s", delayed: false, run: (...run) => pings(32, ...run) },
  { name: "1 connection, bulk", unit: "MiB/s", delayed: false, run: bulk },
  { name: "8 connections, latency 10 ms", unit: "trips/s", delayed: true, run: (...run) => pings(8, ...run) },
];

/** The sum of all rounds of one contender in one shape. */
class Total {
  units = 0;
  seconds = 0;
  cpuMicros: number | null = 0;
  readonly latency: Histogram = createHistogram({ highest: 60e9, figures: 4 });

  /** The latency at a quantile, in nanoseconds. */
  latencyNs(quantile: number): number {
    return quantile === 0 ? this.latency.min : this.latency.percentile(100 * quantile);
  }

  get rate(): number {
    return this.units / this.seconds;
  }

  get cpuEach(): number | null {
    return this.cpuMicros === null ? null : this.cpuMicros / this.units;
  }
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      smoke: { type: "boolean", default: false },
      rounds: { type: "string" },
      seconds: { type: "string" },
      only: { type: "string" },
      "round-trips": { type: "string", default: "1,2,10,40" },
      rate: { type: "string", default: "600" },
    },
  });
  const { only } = values;
  if (only !== undefined && only !== "overhead" && only !== "delays") throw new Error("--only: overhead or delays");
  const rounds = Number(values.rounds ?? (values.smoke ? 1 : 5));
  const durationMs = Number(values.seconds ?? (values.smoke ? 0.3 : 2)) * 1000;
  const rttsMs = values["round-trips"].split(",").map(Number);
  const rate = Number(values.rate);
  if (![rate, ...rttsMs].every((value) => value > 0)) throw new Error("--rate and --round-trips: positive numbers");
  const cleanups: (() => unknown)[] = [];
  try {
    const echo = await startEcho();
    cleanups.push(() => echo.close());
    const address = `127.0.0.1:${(echo.address() as AddressInfo).port}`;
    const direct: Contender = { name: "direct", plain: address, delayed: null, cpuMicros: () => null };
    const contenders = [direct];
    const real = await findReal();
    if (typeof real === "string") console.log(`skipping the Go Toxiproxy: ${real}\n`);
    const targets = typeof real === "string" ? [OURS] : [OURS, real];
    // The delays have many more contenders, so each gets a shorter turn.
    if (only !== "overhead")
      await measureDelays(targets, direct, { rttsMs, rate, rounds, durationMs: durationMs / 2 }, cleanups);
    if (only === "delays") return;
    for (const target of targets) contenders.push(await open(target, address, cleanups));
    console.log(`${rounds} interleaved rounds of ${durationMs / 1000} s each; pings of ${PING_BYTES} bytes\n`);
    for (const shape of SHAPES) print(shape, await measure(shape, contenders, rounds, durationMs));
  } finally {
    for (const end of cleanups) await end();
  }
}

async function open(target: Target, upstream: string, cleanups: (() => unknown)[]): Promise<Contender> {
  const { child, client } = await startProcess({ after: (end) => void cleanups.push(end) }, target);
  const states = await client.populate(["plain", "delayed"].map((name) => ({ name, listen: "127.0.0.1:0", upstream })));
  await client.addToxic("delayed", DELAY);
  const [plain = "", delayed = ""] = states.map((state) => state.listen);
  return { name: target.name, plain, delayed, cpuMicros: () => cpuMicros(child.pid) };
}

interface DelayOptions {
  readonly rttsMs: readonly number[];
  readonly rate: number;
  readonly rounds: number;
  readonly durationMs: number;
}

/** Prints how long a topology's round trips take through each proxy, and by how much that is too long. */
async function measureDelays(
  targets: readonly Target[],
  direct: Contender,
  { rttsMs, rate, rounds, durationMs }: DelayOptions,
  cleanups: (() => unknown)[],
): Promise<void> {
  const cases = [...new Set([0, ...rttsMs])];
  const contenders = [direct];
  for (const target of targets) {
    const { child, client } = await startProcess({ after: (end) => void cleanups.push(end) }, target);
    for (const rttMs of cases) {
      const name = `${target.name}-${rttMs}`;
      const [proxy] = await client.populate([{ name, listen: "127.0.0.1:0", upstream: direct.plain }]);
      for (const link of clientLinks("n1")) {
        const toxic = halfTripToxic(rttMs, link, target === OURS);
        if (toxic !== null)
          await client.addToxic(name, { ...toxic, name: link.stream, stream: link.stream, toxicity: 1 });
      }
      contenders.push({ name, plain: proxy.listen, delayed: null, cpuMicros: () => cpuMicros(child.pid) });
    }
  }
  const prng = new Prng(1);
  const shape: Shape = { name: "", unit: "trips/s", delayed: false, run: (...run) => openLoop(rate, prng, ...run) };
  const totals = await measure(shape, contenders, rounds, durationMs);
  const ms = (name: string, quantile: number): number => (totals.get(name) as Total).latencyNs(quantile) / 1e6;
  console.log(
    `A TCP echo at ${rate} messages a second; times in ms. A direct echo takes ${ms("direct", 0.5).toFixed(2)}.`,
  );
  console.log("The excess is the median, less the requested round trip and the median of the undelayed proxy.\n");
  for (const target of targets) {
    row(
      target === OURS ? "embedded" : `Shopify's 2.${target.minor}`,
      "median",
      "excess",
      "aim",
      "shortest",
      "p99",
      "CPU us/trip",
    );
    for (const rttMs of cases) {
      const name = `${target.name}-${rttMs}`;
      const excessMs = ms(name, 0.5) - rttMs - ms(`${target.name}-0`, 0.5);
      const aimMs = Math.max(AIM.ms, AIM.share * rttMs);
      const aim = target === OURS ? `${excessMs <= aimMs ? "within" : "ABOVE"} ${aimMs.toFixed(2)}` : "-";
      const [shortest, median, p99] = [0, 0.5, 0.99].map((quantile) => ms(name, quantile).toFixed(2));
      const excess = rttMs === 0 ? ["-", "-"] : [excessMs.toFixed(2), aim];
      const cpu = totals.get(name)?.cpuEach?.toFixed(0) ?? "-";
      row(rttMs === 0 ? "  undelayed" : `  ${rttMs} ms`, median, ...excess, shortest, p99, cpu);
    }
    console.log("");
  }
}

async function measure(
  shape: Shape,
  contenders: readonly Contender[],
  rounds: number,
  durationMs: number,
): Promise<ReadonlyMap<string, Total>> {
  const entered = contenders.filter((contender) => !shape.delayed || contender.delayed !== null);
  const totals = new Map(entered.map((contender) => [contender.name, new Total()]));
  const address = (contender: Contender) => (shape.delayed ? (contender.delayed as string) : contender.plain);
  for (const contender of entered) await shape.run(address(contender), Math.min(300, durationMs), createHistogram());
  for (let round = 0; round < rounds; round++)
    for (let turn = 0; turn < entered.length; turn++) {
      // Rotate the starting contender each round, to cancel ordering effects.
      const contender = entered[(round + turn) % entered.length] as Contender;
      const total = totals.get(contender.name) as Total;
      const cpuBefore = contender.cpuMicros();
      const began = performance.now();
      total.units += await shape.run(address(contender), durationMs, total.latency);
      total.seconds += (performance.now() - began) / 1000;
      const cpuAfter = contender.cpuMicros();
      if (cpuBefore === null || cpuAfter === null || total.cpuMicros === null) total.cpuMicros = null;
      else total.cpuMicros += cpuAfter - cpuBefore;
    }
  return totals;
}

function row(...cells: readonly string[]): void {
  console.log(cells.map((cell, i) => (i === 0 ? cell.padEnd(32) : cell.padStart(14))).join(""));
}

function print(shape: Shape, totals: ReadonlyMap<string, Total>): void {
  const each = shape.unit.replace("s/s", "").replace("/s", "");
  row(shape.name, shape.unit, "p50 us", "p99 us", `CPU us/${each}`);
  for (const [name, total] of totals) {
    const us = (q: number): string => (total.latency.count === 0 ? "-" : (total.latencyNs(q) / 1e3).toFixed(0));
    row(`  ${name}`, total.rate.toFixed(0), us(0.5), us(0.99), total.cpuEach?.toFixed(1) ?? "-");
  }
  const [direct, ours, real] = ["direct", "ours", "real"].map((name) => totals.get(name));
  if (ours !== undefined && real !== undefined) {
    const cpu = ours.cpuEach === null || real.cpuEach === null ? "-" : (ours.cpuEach / real.cpuEach).toFixed(2);
    console.log(`  ratio of ours to real: throughput ${(ours.rate / real.rate).toFixed(2)}, CPU ${cpu}`);
    if (direct !== undefined && direct.latency.count > 0) {
      const added = (total: Total): number => (total.latencyNs(0.5) - direct.latencyNs(0.5)) / 1e3;
      console.log(`  added latency, p50: ours ${added(ours).toFixed(0)} us, real ${added(real).toFixed(0)} us`);
    }
  }
  console.log("");
}

/** Sends pings back to back on each connection. Returns the number of round trips. */
async function pings(connections: number, address: string, durationMs: number, latency: Histogram): Promise<number> {
  const until = performance.now() + durationMs;
  const ping = Buffer.alloc(PING_BYTES, 1);
  let trips = 0;
  const one = async (): Promise<void> => {
    const socket = await dial(address);
    await new Promise<void>((resolve, reject) => {
      let missing = PING_BYTES;
      let sentMs = performance.now();
      socket.on("data", (bytes: Buffer) => {
        missing -= bytes.length;
        if (missing > 0) return;
        const nowMs = performance.now();
        latency.record(Math.round((nowMs - sentMs) * 1e6));
        trips++;
        if (nowMs >= until) {
          resolve();
          return;
        }
        missing = PING_BYTES;
        sentMs = nowMs;
        socket.write(ping);
      });
      socket.once("close", () => reject(new Error("the connection was closed during the measurement")));
      socket.write(ping);
    });
    socket.removeAllListeners("close");
    socket.destroy();
  };
  await Promise.all(Array.from({ length: connections }, one));
  return trips;
}

/** Sends pings at random times, without waiting for their echoes. Returns the number of round trips. */
async function openLoop(
  rate: number,
  prng: Prng,
  address: string,
  durationMs: number,
  latency: Histogram,
): Promise<number> {
  const ping = Buffer.alloc(PING_BYTES, 1);
  const drained = Promise.withResolvers<void>();
  let [sent, echoed, isSending] = [0, 0, true];
  const connectOne = async (): Promise<{ readonly socket: Socket; readonly sentMs: number[] }> => {
    const socket = await dial(address);
    // The first echo also waits for the proxy to dial the server.
    socket.write("x");
    await once(socket, "data");
    const sentMs: number[] = [];
    let bytes = 0;
    socket.on("data", ({ length }: Buffer) => {
      const nowMs = performance.now();
      for (bytes += length; bytes >= PING_BYTES; bytes -= PING_BYTES) {
        latency.record(Math.round((nowMs - (sentMs.shift() as number)) * 1e6));
        echoed++;
      }
      if (!isSending && echoed === sent) drained.resolve();
    });
    socket.once("close", () => drained.reject(new Error("the connection was closed during the measurement")));
    return { socket, sentMs };
  };
  const connections = await Promise.all(Array.from({ length: OPEN_CONNECTIONS }, connectOne));
  const until = performance.now() + durationMs;
  const gapMs = (): number => (-Math.log(1 - prng.float()) * 1000) / rate;
  for (let dueMs = performance.now(); dueMs < until; dueMs += gapMs()) {
    const aheadMs = dueMs - performance.now();
    if (aheadMs > 0) await sleep(aheadMs);
    const { socket, sentMs } = connections[sent++ % connections.length];
    sentMs.push(performance.now());
    socket.write(ping);
  }
  isSending = false;
  await drained.promise;
  for (const { socket } of connections) socket.destroy();
  return sent;
}

/** Streams data through one connection as fast as possible. Returns the MiB echoed back. */
async function bulk(address: string, durationMs: number): Promise<number> {
  const socket = await dial(address);
  const part = Buffer.alloc(BULK_WRITE_BYTES, 1);
  const until = performance.now() + durationMs;
  let received = 0;
  const write = (): void => {
    if (socket.destroyed) return;
    while (socket.write(part));
  };
  socket.on("drain", write);
  write();
  await new Promise<void>((resolve, reject) => {
    socket.on("data", (bytes: Buffer) => {
      received += bytes.length;
      if (performance.now() >= until) resolve();
    });
    socket.once("close", () => reject(new Error("the connection was closed during the measurement")));
  });
  socket.removeAllListeners("close");
  socket.destroy();
  return received / 2 ** 20;
}

async function dial(address: string): Promise<Socket> {
  const { hostname, port } = new URL(`tcp://${address}`);
  const socket = connect({ host: hostname, port: Number(port), noDelay: true });
  await once(socket, "connect");
  socket.on("error", () => undefined);
  return socket;
}

async function startEcho(): Promise<Server> {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => undefined);
    socket.pipe(socket);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return server;
}

/** Returns a process's user plus system CPU time, or null if /proc is unavailable. */
function cpuMicros(pid: number | undefined): number | null {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
      .replace(/^.*\) /s, "")
      .split(" ");
    return (Number(fields[11]) + Number(fields[12])) * TICK_MICROS;
  } catch {
    return null;
  }
}

await main();
