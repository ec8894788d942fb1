/** A server under comparison: a process with an empty store (on tmpfs where available), and one connection to it. */
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcChannel } from "../../../src/grpc/channel.ts";
import type { ClientStream } from "../../../src/grpc/connection.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import {
  CompactionRequest,
  type LeaseGrantRequest,
  LeaseGrantResponse,
  type LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  type RangeRequest,
  type RangeResponse,
  StatusRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Lease, Maintenance } from "../../../src/proto/gen/rpc.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import type { Owner } from "../../support/owner.ts";
import { normalised, type Reply } from "./reply.ts";
import { resolve, type Step, UNARY, type UnaryStep } from "./step.ts";
import { readHistory } from "./watch-history.ts";

export interface ServerVersion {
  readonly name: string;
  /** Path of the Go etcd binary, or null for etcd-ts. */
  readonly binary: string | null;
  /** etcd-ts only: runs it with the tiny knobs of this seed. */
  readonly knobSeed?: number;
  /** Selects the known differences that apply (see `differences.ts`). */
  readonly release: "newest" | "3.4";
}

/** In a request, member id 1 is a placeholder for the server's own id. */
const OWN_ID_PLACEHOLDER = 1n;
const CALL_TIMEOUT_MS = 20_000;
/**
 * Short timeouts, so that servers start quickly. All servers use the same ones, because they determine the minimum
 * lease TTL.
 */
const TIMING_FLAGS = ["--heartbeat-interval=20", "--election-timeout=200"];
const MUTANTS = fileURLToPath(new URL("../../../src/mutants/main.js", import.meta.url));
const MEMORY_FOLDER = "/dev/shm";

export class Target {
  readonly version: ServerVersion;
  readonly #server: ServerProcess;
  readonly #channel: GrpcChannel;
  #memberId = 0n;

  private constructor(version: ServerVersion, server: ServerProcess, port: number) {
    this.version = version;
    this.#server = server;
    this.#channel = new GrpcChannel({
      network: nodeStreams,
      address: { host: "127.0.0.1", port },
      clock: nodeClock,
      prng: new Prng(port),
    });
  }

  /** Starts a server and waits until it is healthy. `owner` kills it. */
  static async start(version: ServerVersion, owner: Owner): Promise<Target> {
    const [clientPort, peerPort] = (await freePorts(owner, 2)) as [number, number];
    const server = new ServerProcess(owner, {
      kind: version.binary === null ? "etcd-ts" : "etcd",
      ...(version.binary === null ? {} : { binary: version.binary }),
      ...(existsSync(MEMORY_FOLDER) ? { folder: MEMORY_FOLDER } : {}),
      clientPort,
      peerPort,
      environment: { FAULTLINE_KNOBS: `${version.knobSeed}` },
      flags: [...TIMING_FLAGS, "--log-level=error", ...(version.release === "3.4" ? ["--logger=zap"] : [])],
    });
    server.start([], version.knobSeed === undefined ? undefined : [MUTANTS, "tiny-knobs"]);
    await server.ready();
    const target = new Target(version, server, clientPort);
    const status = await target.#channel.callUnary(Maintenance.Status, StatusRequest.create());
    target.#memberId = status.header?.memberId ?? 0n;
    return target;
  }

  /** The end of the server's log, for failure messages. */
  get log(): string {
    return this.#server.log;
  }

  async stop(): Promise<void> {
    this.#channel.close();
    await this.#server.kill("SIGKILL");
  }

  /**
   * Sends the step, with its revisions resolved against `newest`. `expected` is another server's reply; a watch uses it
   * to know how many events to wait for.
   */
  async run(step: Step, newest: number, expected: Reply | null): Promise<Reply> {
    const request = this.#withOwnId(resolve(step.request, newest));
    try {
      const response = await this.#response({ ...step, request } as Step, expected);
      return { error: null, response: normalised(step.kind, response, this.#memberId) };
    } catch (error) {
      if (error instanceof GrpcError) return { error: { code: error.code, message: error.message }, response: null };
      throw error;
    }
  }

  #response(step: Step, expected: Reply | null): Promise<object> {
    switch (step.kind) {
      case "rangeStream":
        return this.#rangeStream(step.request);
      case "keepAlive":
        return this.#keepAlive(step.request);
      case "briefLease":
        return this.#briefLease(step.request);
      case "watch":
        return readHistory(this.#channel, step.request.creates, expected, this.version.release === "3.4");
      case "hashKv":
      case "compact":
      case "alarm":
        return this.#afterCompaction().then(() => this.#unary(step));
      default:
        return this.#unary(step);
    }
  }

  /**
   * Waits for any running compaction. When no key is live, etcd's hash includes revisions that a compaction has yet to
   * remove; before 3.4.30 it does so for up to 100 ms longer, because deleted rows stay readable until the next commit.
   * A physical compaction that is rejected returns only after both. A CORRUPT alarm would reject it earlier, so this
   * also runs before alarm requests. It runs before compactions too, because one that overlaps another keeps no hash.
   */
  #afterCompaction(): Promise<unknown> {
    const invalid = CompactionRequest.create({ revision: -1, physical: true });
    return this.#channel.callUnary(KV.Compact, invalid, { timeoutMs: CALL_TIMEOUT_MS }).catch((error: unknown) => {
      if (!(error instanceof GrpcError)) throw error;
    });
  }

  #unary(step: UnaryStep): Promise<object> {
    const { path, request, response } = UNARY[step.kind];
    const method = { path, requestStream: false, responseStream: false, response, request: VERBATIM };
    const bytes = (request.encode as (message: unknown) => Uint8Array)(step.request);
    const whole = step.extra === undefined ? bytes : Buffer.concat([bytes, step.extra]);
    return this.#channel.callUnary<Uint8Array, object>(method as never, whole, { timeoutMs: CALL_TIMEOUT_MS });
  }

  /** Merges the chunks into one response, and adds the number of key-values in each chunk. */
  #rangeStream(request: RangeRequest): Promise<object> {
    const chunks: RangeResponse[] = [];
    return new Promise((done, failed) => {
      const stream = this.#channel.stream(
        KV.RangeStream,
        { timeoutMs: CALL_TIMEOUT_MS },
        {
          message: ({ rangeResponse }) => {
            if (rangeResponse !== null) chunks.push(rangeResponse);
          },
          closed: (error) => {
            if (error !== null) failed(error);
            else
              done({
                ...chunks.at(-1),
                kvs: chunks.flatMap(({ kvs }) => kvs),
                chunks: chunks.map(({ kvs }) => kvs.length),
              });
          },
        },
      );
      stream.send(request);
      stream.end();
    });
  }

  #keepAlive(request: LeaseKeepAliveRequest): Promise<object> {
    return new Promise((done, failed) => {
      const stream: ClientStream<LeaseKeepAliveRequest> = this.#channel.stream(
        Lease.LeaseKeepAlive,
        { timeoutMs: CALL_TIMEOUT_MS },
        {
          message: (response) => {
            done(response);
            stream.end();
          },
          closed: (error) => failed(error ?? new GrpcError(0, "the stream ended without a response")),
        },
      );
      stream.send(request);
    });
  }

  async #briefLease(request: LeaseGrantRequest): Promise<object> {
    const granted = await this.#channel.callUnary(Lease.LeaseGrant, request, { timeoutMs: CALL_TIMEOUT_MS });
    await this.#channel.callUnary(Lease.LeaseRevoke, LeaseRevokeRequest.create({ id: granted.id }));
    return LeaseGrantResponse.create({ ...granted, id: request.id === 0n ? 0n : granted.id });
  }

  #withOwnId<Request extends object>(request: Request): Request {
    const named = { ...request } as Record<string, unknown>;
    for (const field of ["memberId", "targetId"])
      if (named[field] === OWN_ID_PLACEHOLDER) named[field] = this.#memberId;
    return named as Request & Record<string, unknown>;
  }
}

const VERBATIM = {
  encode: (bytes: Uint8Array): Uint8Array => bytes,
  decode: (bytes: Uint8Array): Uint8Array => bytes,
};
