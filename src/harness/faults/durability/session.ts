/**
 * Sends the changes of the fault `change-and-restart`, and verifies that each survives a restart. A member rebuilds
 * its state from its database and from its WAL, and either can hide what the other has lost. So one follower is killed
 * at once, and replays the change. Another stops only once a Raft snapshot covers the change, and has its database
 * alone. The leader keeps running, so it still has the state from before the restarts, and no election costs time.
 */

import { assert } from "../../../base/assert.ts";
import { namedPrng } from "../../../base/named-prng.ts";
import { isTransient } from "../../../client/errors.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { GrpcError } from "../../../grpc/status.ts";
import { clientOf } from "../../cluster/client.ts";
import { lastingMemberNames, memberOf } from "../../cluster/cluster.ts";
import { classifyError } from "../../model/etcd-errors.ts";
import { Maintenance } from "../admin/maintenance.ts";
import { type AdminCall, AdminSender } from "../admin/sender.ts";
import type { FaultContext } from "../fault.ts";
import { shuffled } from "../members/choose.ts";
import { compareHashes } from "../members/hashes.ts";
import { requireMembers } from "../members/lost.ts";
import { BRIEFLY, isTaskFailure, Operator, TaskError, UNUSED_KEY } from "../members/operator.ts";
import { restartAfter } from "../members/rolling.ts";
import { ExpectedState } from "./state.ts";

/** The members' `--snapshot-count`. They keep their usual entries for slow followers, so none is sent a snapshot. */
export const SNAPSHOT_COUNT = 100;
const STEP_TIMEOUT_MS = 30_000;

/** Changes that build on each other. Each is named by its gRPC method, and by more words if that occurs twice. */
export interface ChangeSequence {
  readonly changes: readonly string[];
  make(session: ChangeSession): Promise<void>;
}

/** Ends a sequence, whose later changes would build on a wrong state. */
class StateMismatch extends Error {}

export class ChangeSession {
  readonly context: FaultContext;
  readonly state: ExpectedState;
  readonly #operator: Operator;
  readonly #sender: AdminSender;
  readonly #maintenance: Maintenance;
  /** The changes whose comparison was complete, with or without a mismatch. */
  readonly #tested = new Set<string>();
  /** The sections that some comparison has left out after a mismatch. */
  #uncompared: readonly string[] = [];
  #verified = 0;
  #isComplete = false;

  constructor(context: FaultContext) {
    this.context = context;
    this.#operator = new Operator(context);
    this.#sender = new AdminSender(context, this.#operator);
    this.#maintenance = new Maintenance(context, this.#operator);
    this.state = new ExpectedState(context, this.#operator);
  }

  /** After a mismatch, goes on with the next sequence. However it ends, it warns of what it has not tested. */
  async run(sequences: readonly ChangeSequence[]): Promise<void> {
    try {
      for (const sequence of sequences) await this.#runSequence(sequence);
      this.#isComplete = true;
    } finally {
      const warning = this.#untestedText(sequences.flatMap(({ changes }) => changes));
      this.context.metric({
        name: "changes verified",
        value: this.#verified,
        unit: "count",
        ...(warning !== "" && { warning }),
      });
    }
  }

  async #runSequence({ make }: ChangeSequence): Promise<void> {
    try {
      await make(this);
    } catch (error) {
      if (!(error instanceof StateMismatch)) throw error;
      this.context.log(`after this mismatch, the next group goes on without ${this.state.mismatched.join(", ")}`);
    }
  }

  #untestedText(planned: readonly string[]): string {
    const left = planned.filter((change) => !this.#tested.has(change));
    const parts: string[] = [];
    if (left.length > 0) parts.push(`${left.length} of ${planned.length} changes were not tested (${left.join(", ")})`);
    if (this.#uncompared.length > 0)
      parts.push(`after a mismatch, the comparisons left out ${this.#uncompared.join(", ")}`);
    return parts.join("; ");
  }

  /** Runs `verify`, and then `takeBack` even after a mismatch, so that the change cannot hinder the next sequence. */
  async verifyThen(verify: () => Promise<void>, takeBack: () => Promise<unknown>): Promise<void> {
    try {
      await verify();
    } catch (error) {
      // The store may refuse to take back a change that it has lost.
      if (error instanceof StateMismatch) await takeBack().catch(nullIfTaskFailure);
      throw error;
    }
    await takeBack();
  }

  /** Registers a request for the case that the changes end early. The store may refuse it as unnecessary. */
  undoWith(call: AdminCall<unknown>): void {
    this.context.undo(async () => {
      if (this.#isComplete || this.context.interrupted.aborted) return;
      this.#operator.reconnect();
      await call(await this.#operator.atLeader(), {}).catch(nullIfTaskFailure);
    });
  }

  async change(method: string, call: AdminCall<unknown>): Promise<void> {
    await this.send(method, call);
    await this.verify(method);
  }

  /** Sends a request through the leader, which may refuse membership changes for 5 s after a restart. */
  send<Response>(method: string, call: AdminCall<Response>): Promise<Response> {
    return this.#until(`the cluster accepted no ${method}`, async () => {
      const leader = await this.#operator.leader();
      return await this.#sender.send(leader, method, call).catch((error: Error) => {
        if (classifyError(error.message) !== "unhealthy-cluster")
          throw new TaskError(`${method} failed: ${error.message}`);
        requireMembers(this.context.cluster, lastingMemberNames(this.context.cluster));
        return null;
      });
    });
  }

  /** Compacts the whole history, and resolves with the revision. */
  compact(): Promise<number> {
    return this.#until("no revision could be compacted", async () => {
      const revision = await this.#maintenance.newestRevision();
      if (revision <= 1) return null;
      return await this.#maintenance.compact(await this.#operator.leader(), revision).catch(nullIfTaskFailure);
    });
  }

  /** Resolves when a learner responds to clients. It accepts no login, so a denied read counts too. */
  async awaitLearner(learner: string): Promise<void> {
    const { cluster } = this.context;
    const { directClientEndpoint = "" } = memberOf(cluster, learner) ?? {};
    // Use a separate PRNG: forking the fault's would change which members a given seed restarts.
    const client = clientOf([directClientEndpoint], { tls: cluster.tls, prng: namedPrng(0, learner), pinned: true });
    try {
      await this.#until(`the learner ${learner} did not respond`, () => {
        requireMembers(cluster, [learner]);
        return client.kv.range({ key: UNUSED_KEY, serializable: true }, BRIEFLY).then(
          () => true,
          (error: unknown) => error instanceof GrpcError && !isTransient(error),
        );
      });
    } finally {
      client.close();
    }
  }

  /** Restarts two followers after a call of `method`, and records the comparison. Rejects unless that is complete. */
  async verify(method: string, change: string = method): Promise<void> {
    const { context } = this;
    const { cluster, prng, interrupted } = context;
    const leader = await this.#operator.leader();
    const followers = lastingMemberNames(cluster).filter((name) => name !== leader);
    const [killed, stopped] = shuffled(followers, prng);
    assert(killed !== undefined && stopped !== undefined, "the fault has three members");

    // A follower that had not applied the change would get it from the leader after its restart.
    await this.#applyEntries(killed, 1);
    await restartAfter(killed, () => cluster.kill(killed), context);
    await this.#applyEntries(stopped, SNAPSHOT_COUNT + 1);
    await restartAfter(stopped, () => cluster.terminate(stopped), context);
    this.#operator.reconnect();
    // Only a leader answers for leases, and acts on its Raft configuration.
    await this.#makeLeader(stopped);

    this.#uncompared = this.state.mismatched;
    const comparison = await this.state.compare();
    interrupted.throwIfAborted();
    context.recordComparison({ ...comparison, restart: { method, change, killed, stopped } });
    const hasMismatch = comparison.mismatches.length > 0;
    const [missing] = [...comparison.unread, ...comparison.skipped];
    if (missing !== undefined && !hasMismatch)
      throw new Error(`after ${method}, a member did not report its ${missing.section}: ${missing.reason}`);
    await compareHashes(context);
    if (missing === undefined) this.#tested.add(change);
    if (hasMismatch) throw new StateMismatch();
    this.#verified++;
  }

  /** Resolves when the member has applied this many new entries. Unlike `appendEntries`, it works under an alarm. */
  async #applyEntries(member: string, count: number): Promise<void> {
    let left = count;
    await this.#until(`${member} served too few writes`, async () => {
      requireMembers(this.context.cluster, [member]);
      const served = await Promise.all(Array.from({ length: left }, () => this.#sender.servesWrite(member)));
      left -= served.filter(Boolean).length;
      return left === 0;
    });
  }

  async #makeLeader(member: string): Promise<void> {
    await this.#until(`${member} did not become the leader`, async () => {
      requireMembers(this.context.cluster, [member]);
      const leader = await this.#operator.leader();
      if (leader !== member) await this.#maintenance.moveLeader(leader, member).catch(nullIfTaskFailure);
      return leader === member;
    });
  }

  async #until<Result>(failure: string, attempt: () => Promise<Result | false | null>): Promise<Result> {
    const signal = this.context.interrupted;
    signal.throwIfAborted();
    const result = await pollUntil(attempt, { clock: nodeClock, intervalMs: 20, timeoutMs: STEP_TIMEOUT_MS, signal });
    if (result === null) throw new Error(`${failure} within ${STEP_TIMEOUT_MS / 1000} s`);
    return result;
  }
}

function nullIfTaskFailure(error: unknown): null {
  if (isTaskFailure(error)) return null;
  throw error;
}
