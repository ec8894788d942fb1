/** Runs the `api` workload: its clients' steps during the phases, and its final reads. */

import type { Prng } from "../../../../base/prng.ts";
import { pollUntil } from "../../../../env/poll.ts";
import type { RecoveryFailure } from "../../../model/account.ts";
import type { Call, RecordedKeyValue } from "../../../model/calls.ts";
import { formatCount } from "../../../model/format.ts";
import { LoadError, type LoadMember, type Workload, type WorkloadContext } from "../../kind.ts";
import { Pauses } from "../../pause.ts";
import { throughGateway } from "../../through-gateway.ts";
import { ApiClient } from "./client.ts";
import { EdgeWatches } from "./edge-watches.ts";
import { Generator } from "./generator.ts";
import { ApiLeases } from "./leases.ts";
import { ApiPermissions } from "./permissions/permissions.ts";
import { type ApiPlan, hasStep } from "./plan.ts";
import { append, type Send, transfer } from "./programs.ts";
import { ApiSpace } from "./space.ts";
import { ApiWatches } from "./watches.ts";

/** Timeout for the first read, for the last revocations, and for the final reads. */
const RETRY_TIMEOUT_MS = 10_000;
const RETRY_MS = 50;
/** The plan's deadline may be too short for any response, and the first and final reads must succeed. */
const OBSERVER_DEADLINE_MIN_MS = 5000;

/** Sends random requests from the whole KV, lease and watch API to keys of its own, and records them in full. */
export class ApiWorkload implements Workload {
  readonly #plan: ApiPlan;
  readonly #context: WorkloadContext;
  readonly #space: ApiSpace;
  readonly #clients: readonly ApiClient[];
  /** One more client per member, for the watch of the whole prefix and the first and final requests. */
  readonly #observers: readonly ApiClient[];
  readonly #prngs: readonly Prng[];
  readonly #leases: ApiLeases;
  readonly #watches: ApiWatches;
  readonly #permissions: ApiPermissions | null;
  readonly #edgeWatches: EdgeWatches | null;
  /** By member: the keys that its final read returned. */
  readonly #finalStates = new Map<string, readonly RecordedKeyValue[]>();

  /** Rejects with `LoadError` if the workload's prefix cannot be read or is not empty. */
  static async open(plan: ApiPlan, context: WorkloadContext): Promise<ApiWorkload> {
    const workload = new ApiWorkload(plan, context);
    try {
      await workload.#start();
    } catch (error) {
      workload.close();
      throw error;
    }
    return workload;
  }

  private constructor(plan: ApiPlan, context: WorkloadContext) {
    const { members, keyPrefix, recorder, prng } = context;
    const deadlineMs = Math.max(context.deadlineMs, OBSERVER_DEADLINE_MIN_MS);
    const memberOf = (client: number): LoadMember => members[client % members.length] as LoadMember;
    this.#plan = plan;
    this.#context = context;
    this.#space = new ApiSpace(keyPrefix, plan.keys, (value) => recorder.admit(value));
    this.#clients = Array.from({ length: plan.clients }, (_, client) => this.#newClient(memberOf(client)));
    this.#observers = members.map((member) => new ApiClient(member, { ...context, deadlineMs }));
    this.#prngs = this.#clients.map(() => prng.fork());
    this.#leases = new ApiLeases(this.#clients, this.#space, plan, prng.fork());
    this.#watches = new ApiWatches(this.#space, context);
    this.#permissions = plan.permissions === undefined ? null : new ApiPermissions(plan, this.#space, context);
    const hasEdgeWatches = plan.edgeValues === true && hasStep(plan.mix, "watch", "watch-past");
    this.#edgeWatches = hasEdgeWatches ? new EdgeWatches(this.#space, context) : null;
  }

  /** The observers and watches stay on gRPC, so the checks hold each protocol against the other. */
  #newClient(member: LoadMember): ApiClient {
    const context = this.#context;
    if (this.#plan.gateway !== true) return new ApiClient(member, context);
    return new ApiClient(member, {
      ...context,
      transport: (connection) => throughGateway(connection, context.resolve?.(member) ?? member, context.tls ?? {}),
    });
  }

  get #allClients(): readonly ApiClient[] {
    const optional = [this.#permissions, this.#edgeWatches].flatMap((part) => part?.clients ?? []);
    return [...this.#clients, ...this.#observers, ...optional];
  }

  async during(_phase: number, ended: AbortSignal): Promise<void> {
    const { clock, signal } = this.#context;
    const pauses = new Pauses(clock, AbortSignal.any([ended, signal]));
    await Promise.all([
      ...this.#clients.map((client, i) => this.#run(client, this.#prngs[i] as Prng, pauses)),
      ...(hasStep(this.#plan.mix, "lease") ? [this.#leases.run(pauses)] : []),
      this.#permissions?.run(pauses),
      this.#edgeWatches?.run(pauses, (member, prng) => this.#addWatch(member, prng)),
    ]);
  }

  restartAt(revision: number): void {
    this.#space.restartAt(revision);
    this.#watches.restart();
    this.#permissions?.restart();
  }

  /** Revokes the leases, so that no key expires while the members are compared, and reads all keys on every member. */
  async finish(): Promise<void> {
    if (!this.#context.signal.aborted) {
      await this.#retry(() => this.#leases.revokeAll(this.#observers));
      await this.#permissions?.sweep();
      await this.#retry(async () => this.#permissions?.revokeAll(this.#observers) ?? true);
      await Promise.all(this.#observers.map((observer) => this.#finalReads(observer)));
    }
    const sum = (outcome: "ok" | "failed" | "unknown"): string =>
      formatCount([...this.#clients, ...this.#observers].reduce((all, { tally }) => all + tally[outcome], 0));
    const watches = formatCount(this.#watches.confirmed);
    this.#note(`requests: ${sum("ok")} ok, ${sum("failed")} failed, ${sum("unknown")} unknown; watches: ${watches}`);
  }

  /** A watch that is silent for good shows no gap between its events, so each must reach the final state. */
  outstanding(): readonly RecoveryFailure[] {
    return this.#watches.lagging(this.#finalStates);
  }

  /** The keys are deleted after this, without a record, so no watch may see that. */
  async cleanUp(): Promise<void> {
    this.#watches.close("the run ended");
    // The keys of a workload are deleted through the first client that it has requested.
    this.#context.client((this.#context.members[0] as LoadMember).name);
  }

  close(): void {
    this.#watches.close("the run ended");
    for (const client of this.#allClients) client.close();
  }

  async #start(): Promise<void> {
    const { whole } = this.#space;
    const observer = this.#observers[0] as ApiClient;
    let reason = "not every client could connect";
    const response = await this.#retry(async () => {
      if (this.#allClients.some(({ connection }) => connection === null)) return null;
      const outcome = await observer.call({ kind: "range", ...whole, countOnly: true });
      if (outcome.kind !== "ok") reason = outcome.reason;
      return outcome.kind === "ok" && outcome.response.kind === "range" ? outcome.response : null;
    });
    if (response === null) throw new LoadError(`the workload api cannot read its keys under ${whole.key}: ${reason}`);
    if (response.count > 0)
      throw new LoadError(`${response.count} keys already exist under ${whole.key}, which must be empty`);
    this.#space.firstRevision = response.revision;
    this.#space.newestRevision = response.revision;
    await this.#permissions?.start();
    if (this.#plan.watchAll) this.#watches.watchAll(this.#observers);
  }

  /** A client takes one step at a time, on a Poisson schedule. It skips the steps that come due while it is busy. */
  async #run(client: ApiClient, prng: Prng, pauses: Pauses): Promise<void> {
    const { clients, ratePerSecond, mix, edgeValues } = this.#plan;
    const { clock } = this.#context;
    const generator = new Generator(mix, this.#space, prng, edgeValues);
    const send = this.#sender(client);
    for (let dueMs = clock.monotonicMs(); ;) {
      const nowMs = clock.monotonicMs();
      dueMs = Math.max(nowMs, dueMs + prng.exponential((1000 * clients) / ratePerSecond));
      await pauses.wait(dueMs - nowMs);
      if (pauses.over) return;
      const step = generator.step();
      if (step === "append") await append(send, this.#space, prng);
      else if (step === "transfer") await transfer(send, this.#space, prng);
      else if (step === "watch" || step === "watch-past") this.#watches.add(client, generator.watch(step), prng);
      else if (step === "watch-progress") await this.#watches.awaitProgress(client, pauses);
      else await send(generator.call(step));
    }
  }

  #addWatch(member: number, prng: Prng): void {
    const { mix } = this.#plan;
    const spec = new Generator(mix, this.#space, prng).watch(hasStep(mix, "watch-past") ? "watch-past" : "watch");
    this.#watches.add(this.#observers[member] as ApiClient, spec, prng);
  }

  #sender(client: ApiClient): Send {
    return async (call: Call) => {
      const outcome = await client.call(call);
      if (outcome.kind !== "ok") return null;
      this.#space.seeResult(outcome.response);
      return outcome.response;
    };
  }

  async #finalReads(observer: ApiClient): Promise<void> {
    const send = this.#sender(observer);
    const read = { kind: "range", ...this.#space.whole } as const;
    const isFutile = this.#context.signal.aborted || this.#context.isLost?.(observer.member) === true;
    const result = isFutile ? null : await this.#retry(() => observer.connection !== null && send(read));
    if (result?.kind === "range") this.#finalStates.set(observer.member, result.kvs);
    if (result === null) this.#note(`no final read through ${observer.member}`);
    else if (hasStep(this.#plan.mix, "serializable")) await send({ ...read, serializable: true });
  }

  #retry<Result>(attempt: () => Promise<Result | false | null> | false): Promise<Result | null> {
    const { clock, signal } = this.#context;
    return pollUntil<Result>(attempt, { clock, intervalMs: RETRY_MS, timeoutMs: RETRY_TIMEOUT_MS, signal });
  }

  #note(text: string): void {
    this.#context.onEvent({ atNs: this.#context.nowNs(), kind: "note", text: `api: ${text}` });
  }
}
