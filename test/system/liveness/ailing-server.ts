/** An etcd-ts whose requests an ailment can intercept, and the conditions on which ailments depend. */
import { withMethods } from "../../../src/base/with-methods.ts";
import type { Member } from "../../../src/etcd/member/member.ts";
import { serve } from "../../../src/etcd/server/process.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";

const PING_EVERY_MS = 250;
const PING_TIMEOUT_MS = 1000;
const AWAY_AFTER_MS = 2000;

/** Methods are compared by path, because the server registers copies of some. */
export interface Route {
  readonly path: string;
}

export const WRITES = [KV.Put, KV.DeleteRange, KV.Txn];

/** It patches `GrpcServer`, so a process can have only one. */
export class AilingServer {
  /** Null until the server has started. */
  member: Member | null = null;
  /** Decides whether the leader revokes an expired lease. */
  mayExpire: (lease: bigint) => boolean = () => true;
  /** The first write comes after any split vote of the launch. */
  #firstWrite: { readonly term: number; readonly atMs: number } | null = null;
  /** When each peer last answered a ping. */
  readonly #answeredMs = new Map<bigint, number>();

  /** The terms since the first write. A member that restarts counts from 0 again. */
  get elections(): number {
    return this.#firstWrite === null ? 0 : this.member.status.term - this.#firstWrite.term;
  }

  /** The time since the first write, or 0 before it. */
  get loadedMs(): number {
    return this.#firstWrite === null ? 0 : performance.now() - this.#firstWrite.atMs;
  }

  /** For how long the most silent peer has not answered. */
  get peerSilenceMs(): number {
    const nowMs = performance.now();
    return nowMs - Math.min(nowMs, ...this.#answeredMs.values());
  }

  get isPeerAway(): boolean {
    return this.peerSilenceMs > AWAY_AFTER_MS;
  }

  /** Lets `intercept` respond to the calls of `methods`. `proceed` runs the real handler. */
  onUnary(methods: readonly Route[], intercept: (request, proceed: () => unknown) => unknown): void {
    const { unary } = GrpcServer.prototype;
    GrpcServer.prototype.unary = function (method, handler) {
      const intercepted = (request, call) => intercept(request, () => handler(request, call));
      unary.call(this, method, methods.some(({ path }) => path === method.path) ? intercepted : handler);
    };
  }

  /** Passes each new stream of `own` to `prepare`, and then to the real handler. */
  onStream(own: Route, prepare: (stream) => void): void {
    const { streaming } = GrpcServer.prototype;
    GrpcServer.prototype.streaming = function (method, handler) {
      streaming.call(this, method, (stream) => {
        if (method.path === own.path) prepare(stream);
        handler(stream);
      });
    };
  }

  /** Ends a stream of `method` at the first request for which `errorFor` returns an error. */
  failStreams(method: Route, errorFor: (request) => Error | null): void {
    this.onStream(method, (stream) => {
      const receive = stream.receive.bind(stream);
      stream.receive = (events) =>
        receive({
          ...events,
          message(request) {
            const error = errorFor(request);
            if (error === null) events.message(request);
            else stream.abort(error);
          },
        });
    });
  }

  /** Repeats `work` once the server has started. */
  every(intervalMs: number, work: (member: Member) => void): void {
    setInterval(() => {
      if (this.member?.isServing) work(this.member);
    }, intervalMs).unref();
  }

  serve(): void {
    this.onUnary(WRITES, (_, proceed) => {
      if (this.member?.isServing) this.#firstWrite ??= { term: this.member.status.term, atMs: performance.now() };
      return proceed();
    });
    this.every(PING_EVERY_MS, ({ members }) => {
      for (const { id } of members.list()) if (id !== members.identity.member) void this.#ping(id);
    });
    const lessor = (member: Member): Member => {
      this.member = member;
      return withMethods(member, {
        proposeAsLeader: async (command, term) =>
          command.leaseRevoke && !this.mayExpire(command.leaseRevoke.id)
            ? { kind: "none" }
            : await member.proposeAsLeader(command, term),
      });
    };
    serve(process.argv.slice(2), process.env, { lessor });
  }

  /** Sends an empty batch of lease requests, which any member answers. */
  async #ping(peer: bigint): Promise<void> {
    const response = await this.member.requestPeer(peer, new Uint8Array(0), PING_TIMEOUT_MS);
    if (response !== null) this.#answeredMs.set(peer, performance.now());
  }
}
