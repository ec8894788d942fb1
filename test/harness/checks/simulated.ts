/** Generates random concurrent histories of a correct store, for property tests of the checks. */
import type { Prng } from "../../../src/base/prng.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import {
  type CompactionRecord,
  type Condition,
  FINAL_PHASE,
  type HistoryHeader,
  type ListRecord,
  type OperationRecord,
  type OperationRequest,
  type WatchEventRecord,
  type WatcherRecord,
} from "../../../src/harness/model/history.ts";
import { SimulatedStore } from "./simulated-store.ts";
import { watch } from "./simulated-watch.ts";

export interface Shape {
  readonly operations: number;
  readonly keys: number;
  readonly clients: number;
  readonly members: number;
  readonly watchers: number;
  /** `unknown`, `serializable` and `writes` are probabilities in percent. */
  readonly unknown: number;
  readonly serializable: number;
  readonly writes: number;
  /** Percentage of puts that delete their key first. Default: 0. */
  readonly anew?: number;
  /** Percentage of writes that are conditional. Default: 0. */
  readonly conditional?: number;
  /** Number of distinct values. Default: every value is unique. */
  readonly values?: number;
  /** Number of lists and compactions. Default: 0. */
  readonly lists?: number;
  /** Clock resolution in nanoseconds; a coarser one makes more events simultaneous. Default: 1. */
  readonly tickNs?: number;
  /** Whether other clients write to the store too, including before the run. Default: false. */
  readonly others?: boolean;
}

export interface Simulated {
  readonly header: HistoryHeader;
  readonly operations: OperationRecord[];
  readonly watchEvents: WatchEventRecord[];
  readonly watchers: WatcherRecord[];
  readonly events: RunEvent[];
  readonly lists: ListRecord[];
  readonly compactions: CompactionRecord[];
}

/** A request's call, linearization point and response. One of unknown outcome may take effect later than `pointNs`. */
interface Span {
  readonly startNs: number;
  readonly pointNs: number;
  readonly endNs: number;
}

/** A scheduled action, called with its time. */
type Step = (atNs: number) => void;

type Fate = "ok" | "failed" | "unknown-applied" | "unknown-lost";

const MS = 1e6;

/**
 * Every request takes effect at one instant between call and response; one of unknown outcome takes effect later or
 * never. Members lag, which only serializable reads and watchers can notice, and simultaneous events happen in any
 * order. The history ends like a run: members converge, watchers catch up, and every key is read from every member.
 */
export function simulate(prng: Prng, shape: Shape): Simulated {
  const run = new Simulation(prng, shape);
  for (let i = 0; i < shape.operations; i++) run.operate(i);
  for (let i = 0; i < (shape.lists ?? 0); i++) run.list();
  return run.end();
}

class Simulation {
  readonly #prng: Prng;
  readonly #shape: Shape;
  readonly #store: SimulatedStore;
  readonly #operations: OperationRecord[] = [];
  readonly #lists: ListRecord[] = [];
  readonly #compactions: CompactionRecord[] = [];
  /** Scheduled actions; `order` breaks ties between simultaneous ones. */
  #agenda: { readonly atNs: number; readonly order: number; readonly run: Step }[] = [];
  /** Writes of unknown outcome that take effect only after the load has ended. */
  readonly #belated: Step[] = [];
  /** The earliest time of each client's next call. */
  readonly #free: number[];
  /** Each member's applied revision. */
  readonly #applied: number[];
  #lastNs = 0;

  constructor(prng: Prng, shape: Shape) {
    this.#prng = prng;
    this.#shape = shape;
    this.#free = Array.from({ length: shape.clients }, () => this.#below(2 * MS));
    const others = shape.others ?? false;
    this.#store = new SimulatedStore(others ? 10 + prng.below(1000) : 1, () => (others ? prng.below(3) : 0));
    // A member may not have applied other clients' earlier writes yet.
    const lag = (): number => (others ? prng.below(5) : 0);
    this.#applied = Array.from({ length: shape.members }, () => this.#store.initialRevision - lag());
  }

  operate(i: number): void {
    const client = this.#prng.below(this.#shape.clients);
    const span = this.#spanFrom((this.#free[client] as number) + this.#below(MS));
    // Most clients wait for the response; some pipeline requests.
    this.#free[client] = this.#withProbability(25) ? span.startNs : span.endNs;
    this.#call(client, this.#randomRequest(i), span, this.#fate(), "load");
  }

  list(): void {
    const span = this.#spanFrom(this.#below(this.#lastNs));
    const { startNs, endNs } = span;
    const fate = this.#fate();
    const member = this.#prng.below(this.#shape.members);
    const times = { member: nameOf(member), startNs, endNs };
    const takes = fate === "ok" || fate === "unknown-applied";
    const [from, to] = [this.#prng.below(this.#shape.keys), this.#prng.below(this.#shape.keys)];
    this.#plan(span, fate, (atNs) => {
      // A revision near the current one: usually older, sometimes in the future.
      const revision = Math.max(1, this.#store.revision + 2 - this.#prng.below(10));
      if (this.#withProbability(30)) {
        const outcome = takes ? this.#store.compact(atNs, revision) : null;
        this.#compactions.push({ type: "compaction", revision, ...times, outcome: outcomeOf(fate, outcome) });
        return;
      }
      const request = {
        from: `k${from}${this.#prng.pick(["", "\0"])}`,
        to: this.#prng.pick(["l", `k${to}`]),
        limit: this.#prng.below(4),
        revision: this.#prng.pick([0, revision]),
        countOnly: this.#withProbability(25),
        stream: this.#withProbability(25),
      };
      this.#lists.push({ type: "list", request, ...times, outcome: outcomeOf(fate, this.#store.range(request)) });
    });
  }

  end(): Simulated {
    this.#runAgenda();
    const { members, keys, clients, watchers, others = false } = this.#shape;
    const quietNs = this.#lastNs + MS;
    const { revision, initialRevision } = this.#store;
    const names = Array.from({ length: members }, (_, member) => nameOf(member));
    // In a shared store the revision keeps advancing while the members are polled.
    const revisions = Object.fromEntries(names.map((name) => [name, revision + (others ? this.#prng.below(4) : 0)]));
    for (const run of this.#belated) this.#at(quietNs + this.#below(3 * MS), run);
    for (let i = 0; i < members * keys; i++) {
      const request = { kind: "get", key: `k${Math.floor(i / members)}`, serializable: false } as const;
      const client = clients * members + (i % members);
      this.#call(client, request, this.#spanFrom(quietNs + this.#below(MS)), "ok", FINAL_PHASE);
    }
    this.#runAgenda();
    const header = {
      type: "history",
      version: 1,
      run: "simulated",
      members: names,
      initialRevision,
      watchers,
    } as const;
    return {
      header: { ...header, watchEventsLost: 0, ...(others ? { exclusive: false } : {}) },
      operations: this.#operations.sort((a, b) => a.startNs - b.startNs).map((operation, id) => ({ ...operation, id })),
      ...watch(this.#prng, this.#store, this.#shape, revision),
      events: [
        { atNs: quietNs, kind: "converged", converged: true, revisions },
        { atNs: quietNs, kind: "watchers-waited", caughtUp: true },
      ],
      lists: this.#lists,
      compactions: this.#compactions,
    };
  }

  #call(client: number, request: OperationRequest, span: Span, fate: Fate, phase: string): void {
    const { startNs, endNs } = span;
    const member = client % this.#shape.members;
    let revision = 0;
    this.#plan(
      span,
      fate,
      (atNs) => {
        const sent = this.#condition(request);
        let done: ReturnType<SimulatedStore["execute"]> | null = null;
        if (sent.kind === "get" && sent.serializable) {
          const lag = this.#store.revision - (this.#applied[member] as number);
          revision = (this.#applied[member] as number) + this.#prng.pick([0, this.#prng.below(lag + 1)]);
          done = { request: sent, response: { kind: "get", revision, kv: this.#store.at(sent.key, revision) } };
          this.#applied[member] = revision;
        } else if (fate === "ok" || fate === "unknown-applied") {
          done = this.#store.execute(atNs, sent);
          revision = done.response.revision;
        }
        this.#operations.push({
          type: "operation",
          id: 0,
          client,
          member: nameOf(member),
          phase,
          intendedNs: startNs,
          startNs,
          endNs,
          // A client without a response does not know that the comparison failed, and records the write.
          request: fate === "ok" && done !== null ? done.request : sent,
          outcome: outcomeOf(fate, done && { kind: "ok" as const, response: done.response }),
        });
      },
      () => {
        this.#applied[member] = Math.max(this.#applied[member] as number, revision);
      },
    );
  }

  /** Schedules `run` for when the request takes effect, and `answer` for when its member is ready to respond. */
  #plan({ pointNs, endNs }: Span, fate: Fate, run: Step, answer: Step = () => {}): void {
    this.#lastNs = Math.max(this.#lastNs, endNs);
    if (fate === "ok") {
      const order = this.#at(pointNs, run);
      const answeredNs = pointNs + this.#below(endNs - pointNs + 1);
      this.#at(answeredNs, answer, answeredNs === pointNs ? order : 0);
    } else if (fate !== "unknown-applied") this.#at(pointNs, run);
    else if (this.#withProbability(10)) this.#belated.push(run);
    else this.#at(pointNs + this.#below(40 * MS), run);
  }

  /** Schedules an action, and returns its tie-break order, which is greater than `after`. */
  #at(atNs: number, run: Step, after = 0): number {
    const order = after + (1 - after) * this.#prng.float();
    this.#agenda.push({ atNs, order, run });
    this.#lastNs = Math.max(this.#lastNs, atNs);
    return order;
  }

  #runAgenda(): void {
    for (const { atNs, run } of this.#agenda.sort((a, b) => a.atNs - b.atNs || a.order - b.order)) run(atNs);
    this.#agenda = [];
  }

  #randomRequest(i: number): OperationRequest {
    const key = `k${this.#prng.below(this.#shape.keys)}`;
    if (!this.#withProbability(this.#shape.writes))
      return { kind: "get", key, serializable: this.#withProbability(this.#shape.serializable) };
    const value = `v${this.#shape.values === undefined ? i : i % this.#shape.values}`;
    if (this.#prng.below(8) === 0) return { kind: "delete", key };
    const isAnew = this.#shape.anew !== undefined && this.#withProbability(this.#shape.anew);
    return { kind: "put", key, value, ...(isAnew ? { form: "rewrite" } : {}) };
  }

  /** Makes some writes conditional, half of them on the key's actual state. */
  #condition(request: OperationRequest): OperationRequest {
    if (request.kind === "get" || !this.#withProbability(this.#shape.conditional ?? 0)) return request;
    const target = this.#prng.pick<Condition["target"]>(["mod-revision", "version"]);
    const kv = this.#store.at(request.key);
    const held = (target === "version" ? kv?.version : kv?.modRevision) ?? 0;
    const equals = this.#prng.pick([held, held, held, 0, held + 1, Math.max(0, held - 1)]);
    return { ...request, condition: { target, equals, wanted: request.kind } };
  }

  #fate(): Fate {
    return this.#withProbability(this.#shape.unknown)
      ? this.#prng.pick(["failed", "unknown-applied", "unknown-lost"] as const)
      : "ok";
  }

  #spanFrom(startNs: number): Span {
    const pointNs = startNs + this.#below(2 * MS);
    return { startNs, pointNs, endNs: pointNs + this.#below(2 * MS) };
  }

  #below(ns: number): number {
    const { tickNs = 1 } = this.#shape;
    return Math.floor((this.#prng.float() * ns) / tickNs) * tickNs;
  }

  #withProbability(percent: number): boolean {
    return this.#prng.float() * 100 < percent;
  }
}

function nameOf(member: number): string {
  return `n${member + 1}`;
}

type Unsuccessful =
  { readonly kind: "failed"; readonly reason: string } | { readonly kind: "unknown"; readonly reason: string };

/** The outcome that the client observes. */
function outcomeOf<Result>(fate: Fate, result: Result | null): Result | Unsuccessful {
  if (fate === "ok" && result !== null) return result;
  return { kind: fate === "failed" ? "failed" : "unknown", reason: "simulated" };
}
