/**
 * One application of the workload `recipes`. It uses the client library as a user would, and records what it is told.
 */
import { authority } from "../../../../base/authority.ts";
import type { Prng } from "../../../../base/prng.ts";
import { OutcomeUnknown, OwnershipLost, TransactionConflict } from "../../../../client/app/errors.ts";
import { Etcd } from "../../../../client/app/etcd.ts";
import type { Keyspace } from "../../../../client/app/keyspace.ts";
import type { Held, Lock } from "../../../../client/app/lock.ts";
import type { Service } from "../../../../client/app/services.ts";
import type { Session } from "../../../../client/app/session.ts";
import { LeaseLost } from "../../../../client/errors.ts";
import { GrpcError } from "../../../../grpc/status.ts";
import { canFailOver, RECIPES_ENTRY, type RecipeEntry } from "../../../model/recipes.ts";
import { accountedBy } from "../../account/channel.ts";
import type { LoadMember, WorkloadContext } from "../../kind.ts";
import { Pauses } from "../../pause.ts";

export interface RecipePlan {
  readonly clients: number;
  readonly names: number;
  readonly ttlSeconds: number;
  readonly holdMs: number;
}

export type RecipeContext = Pick<
  WorkloadContext,
  | "members"
  | "isLost"
  | "keyPrefix"
  | "record"
  | "nowNs"
  | "prng"
  | "deadlineMs"
  | "signal"
  | "login"
  | "network"
  | "clock"
  | "accountant"
  | "canceller"
>;

/** The prefix of all keys that a session holds: locks, elections and the service. */
export const HELD = "held/";
export const SERVICE: string = `${HELD}service`;
export const TOTAL = "counters/total";

export function counterOf(client: number): string {
  return `counters/${client}`;
}

/** The probability of each deliberate misstep: giving up a wait, and writing after the release. */
const MISSTEP = 0.2;
/** The probability that a registration lasts two TTLs, long enough to be lost in a fault. */
const LONG_REGISTRATION = 0.2;
const RETRY_MS = 50;

export class RecipeClient {
  /** Whether every member that the client knows is down for good after a crash. */
  readonly hasLostMembers: () => boolean;
  readonly index: number;
  readonly keys: Keyspace;
  /** The elections in which this client's observer last saw a leader. */
  readonly led: Set<string> = new Set();
  service: Service | null = null;
  /** The latest registration, which may have ended. */
  registration: Held | null = null;
  readonly #plan: RecipePlan;
  readonly #context: RecipeContext;
  readonly #prng: Prng;
  readonly #etcd: Etcd;
  #session: Promise<Session> | null = null;
  #registrations = 0;
  #isClosed = false;

  constructor(index: number, plan: RecipePlan, context: RecipeContext) {
    const { members, network, clock, deadlineMs: timeoutMs, login: user } = context;
    this.index = index;
    this.#plan = plan;
    this.#context = context;
    this.#prng = context.prng.fork();
    // A client that cannot fail over loses its session in a fault, while the others take over its locks.
    const known = canFailOver(index) ? members : [members[(index >> 1) % members.length] as LoadMember];
    this.hasLostMembers = () => known.every(({ name }) => context.isLost?.(name) === true);
    const endpoints = known.map(urlOf);
    const prng = this.#prng.fork();
    this.#etcd = new Etcd({
      endpoints,
      network,
      secureNetwork: network,
      clock,
      prng,
      timeoutMs,
      user,
      ...accountedBy(context.accountant, context.canceller),
    });
    this.keys = this.#etcd.namespace(context.keyPrefix);
  }

  /** Starts following the service and the elections. Rejects with GrpcError. */
  async open(): Promise<void> {
    const client = this.index;
    this.service = await this.keys.discover(SERVICE);
    this.service.onChange((changes) => {
      for (const { value, previous } of changes)
        if (value === null && previous !== null) this.#record({ kind: "removal", client, address: previous.address });
    });
    for (let i = 0; i < this.#plan.names; i++) {
      const name = `elections/${i}`;
      const observer = this.keys.observe(HELD + name);
      await observer.next();
      const follow = async (): Promise<void> => {
        for await (const leader of observer) {
          if (leader === null) this.led.delete(name);
          else {
            this.led.add(name);
            this.#record({ kind: "leader", client, name, fence: leader.fence });
          }
        }
      };
      // An observer that has failed no longer follows the store, which the final comparison then reports.
      follow().catch(() => this.led.add(name));
    }
  }

  /** Runs all recipes side by side until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const pauses = new Pauses(this.#context.clock, signal);
    const steps = [
      () => this.#lock(pauses, signal),
      () => this.#lead(pauses, signal),
      () => this.#serve(pauses, signal),
      () => this.#increment(signal),
    ];
    const repeat = async (step: () => Promise<void>): Promise<void> => {
      while (!signal.aborted) {
        await step().catch((error: unknown) => {
          if (!isExpected(error, signal)) throw error;
        });
        await pauses.wait(this.#randomMs());
      }
    };
    await Promise.all(steps.map(repeat));
  }

  /** Registers a new address, and records the registration when it ends. */
  async register(signal: AbortSignal): Promise<Held> {
    const address = `client${this.index}:${++this.#registrations}`;
    const held = await (await this.#liveSession()).register(SERVICE, address, { signal });
    this.registration = held;
    this.#whenEnded(held, () => ({ kind: "registration", client: this.index, address }));
    return held;
  }

  /** Closes the connections at once. The session's lease is left to expire. */
  close(): void {
    this.#isClosed = true;
    this.#etcd.client.close();
  }

  /** The session, which is opened again after it has ended. */
  async #liveSession(): Promise<Session> {
    const known = this.#session;
    const session = await known?.catch(() => null);
    if (session && !session.signal.aborted) return session;
    if (this.#session === known) this.#session = this.keys.session({ ttl: this.#plan.ttlSeconds });
    return this.#session as Promise<Session>;
  }

  async #lock(pauses: Pauses, signal: AbortSignal): Promise<void> {
    const name = `locks/${this.#prng.below(this.#plan.names)}`;
    const session = await this.#liveSession();
    await this.#hold(name, await session.acquire(HELD + name, this.#patience(signal)), pauses, signal);
  }

  async #lead(pauses: Pauses, signal: AbortSignal): Promise<void> {
    const name = `elections/${this.#prng.below(this.#plan.names)}`;
    const session = await this.#liveSession();
    const leadership = await session.campaign(HELD + name, `client ${this.index}`, this.#patience(signal));
    await this.#hold(name, leadership, pauses, signal);
  }

  async #hold(name: string, lock: Lock, pauses: Pauses, signal: AbortSignal): Promise<void> {
    let isLost = true;
    this.#whenEnded(lock, () => ({ kind: "hold", client: this.index, name, fence: lock.fence, isLost }));
    await pauses.wait(this.#randomMs());
    // The work is done only when its write has a result, so that just the library's signal stops a holder that is cut
    // off.
    for (let isDone = false; !isDone && !lock.signal.aborted && !signal.aborted;) {
      try {
        await this.#fencedWrite(name, lock, signal);
        isDone = true;
      } catch (error) {
        if (!isExpected(error, signal)) throw error;
        await pauses.wait(RETRY_MS);
      }
    }
    const wasLost = lock.signal.aborted;
    isLost = false;
    await lock.release();
    if (!wasLost && this.#prng.float() >= MISSTEP) return;
    // Act as a holder that was paused and has not noticed: the guard must keep this from overwriting a later holder.
    await pauses.wait(this.#randomMs());
    await this.#fencedWrite(name, lock, signal);
  }

  async #fencedWrite(name: string, lock: Lock, signal: AbortSignal): Promise<void> {
    const startNs = this.#context.nowNs();
    const writing = this.keys.transact(
      async (tx) => {
        tx.guard(lock);
        const stored = Number(await tx.get(`fences/${name}`));
        tx.put(`fences/${name}`, String(lock.fence));
        return stored;
      },
      { signal },
    );
    const replaced = await writing.catch((error) => (error instanceof OwnershipLost ? null : Promise.reject(error)));
    this.#record({ kind: "fenced-write", client: this.index, name, fence: lock.fence, replaced }, startNs);
  }

  async #serve(pauses: Pauses, signal: AbortSignal): Promise<void> {
    const held = await this.register(signal);
    await pauses.wait(this.#prng.float() < LONG_REGISTRATION ? 2000 * this.#plan.ttlSeconds : this.#randomMs());
    await held.release();
  }

  async #increment(signal: AbortSignal): Promise<void> {
    const client = this.index;
    const startNs = this.#context.nowNs();
    let [total, own] = [0, 0];
    let outcome: "ok" | "unknown" = "ok";
    try {
      await this.keys.transact(
        async (tx) => {
          [total = 0, own = 0] = (await Promise.all([tx.get(TOTAL), tx.get(counterOf(client))])).map(Number);
          tx.put(TOTAL, String(total + 1));
          tx.put(counterOf(client), String(own + 1));
        },
        { signal },
      );
    } catch (error) {
      if (!(error instanceof OutcomeUnknown)) throw error;
      outcome = "unknown";
    }
    this.#record({ kind: "increment", client, outcome, total, own }, startNs);
  }

  #patience(signal: AbortSignal): { readonly signal: AbortSignal; readonly timeoutMs: number | undefined } {
    return { signal, timeoutMs: this.#prng.float() < MISSTEP ? this.#randomMs() : undefined };
  }

  #randomMs(): number {
    return 2 * this.#plan.holdMs * this.#prng.float();
  }

  /** Records the interval from now until the signal of `held` aborts. */
  #whenEnded({ signal }: Held, entry: () => RecipeEntry): void {
    const startNs = this.#context.nowNs();
    if (!signal.aborted) signal.addEventListener("abort", () => this.#record(entry(), startNs), { once: true });
  }

  #record(entry: RecipeEntry, startNs?: number): void {
    if (!this.#isClosed) this.#context.record(RECIPES_ENTRY, entry, startNs);
  }
}

/** Whether an application must expect this error during faults, or when `signal` has aborted. */
export function isExpected(error: unknown, signal: AbortSignal): boolean {
  const kinds = [GrpcError, LeaseLost, OwnershipLost, TransactionConflict];
  return kinds.some((kind) => error instanceof kind) || (signal.aborted && error === signal.reason);
}

function urlOf({ scheme = "http", address: { host, port } }: LoadMember): string {
  return `${scheme}://${authority(host, port)}`;
}
