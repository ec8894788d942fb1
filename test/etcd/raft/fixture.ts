/** A fixture that drives a single Raft core with hand-written messages. */
import assert from "node:assert/strict";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { Change, Configuration, Entry, LogBase, Message, Ready } from "../../../src/etcd/model.ts";
import { encodeConfigData, makeConfiguration } from "../../../src/etcd/raft/configuration.ts";
import { RaftCore } from "../../../src/etcd/raft/core.ts";
import { CORRECT_RAFT, type RaftMutationPoints } from "../../../src/etcd/raft/mutation-points.ts";
import type { ValidateChange } from "../../../src/etcd/raft/state.ts";
import { LARGE_LIMITS } from "./test-member.ts";

export const ELECTION: number = 10;
export const ID: MemberId = 1n as MemberId;

type Body<M = Message> = M extends Message ? Omit<M, "from" | "to" | "term"> : never;

export interface FixtureOptions {
  readonly voters?: number;
  readonly term?: number;
  readonly vote?: number;
  readonly commit?: number;
  /** The terms of the log's entries, from index 1. */
  readonly log?: readonly number[];
  readonly seed?: number;
  readonly appendBytes?: number;
  readonly uncommittedBytes?: number;
  readonly learners?: number;
  /** The log base, for a compacted log. Default: index 0. */
  readonly base?: LogBase;
  readonly entries?: readonly Entry[];
  readonly mutationPoints?: Partial<RaftMutationPoints>;
  readonly validateChange?: ValidateChange;
}

export const member = (id: number): MemberId => BigInt(id) as MemberId;

/** Builds a configuration from member numbers. */
export function configuration(voters: readonly number[], learners: readonly number[] = []): Configuration {
  return makeConfiguration(voters.map(member), learners.map(member));
}

export function base(index: number, term: number, members: Configuration): LogBase {
  return { index: index as LogIndex, term: term as Term, configuration: members };
}

export function configEntry(index: number, term: number, members: Configuration): Entry {
  return { ...entry(index, term), kind: "config", data: encodeConfigData(members, new Uint8Array(0)) };
}

export function entry(index: number, term: number, text = ""): Entry {
  return { index: index as LogIndex, term: term as Term, kind: "normal", data: Buffer.from(text) };
}

/** The core of member 1, with helpers to send it inputs and inspect its Readys. */
export class RaftFixture {
  readonly core: RaftCore;
  last = 0;

  constructor(start: FixtureOptions = {}) {
    const { voters = 3, learners = 0, vote = 0, commit = 0, log = [], seed = 1 } = start;
    const { appendBytes = LARGE_LIMITS.appendBytes, uncommittedBytes = LARGE_LIMITS.uncommittedBytes } = start;
    const { entries = log.map((term, i) => entry(i + 1, term)) } = start;
    const ids = Array.from({ length: voters + learners }, (_, i) => i + 1);
    const initial = base(0, 0, configuration(ids.slice(0, voters), ids.slice(voters)));
    const logBase = start.base ?? initial;
    this.core = new RaftCore({
      id: ID,
      base: logBase,
      electionTicks: ELECTION,
      heartbeatTicks: 1,
      prng: new Prng(seed),
      hardState: {
        term: (start.term ?? entries.at(-1)?.term ?? logBase.term) as Term,
        vote: member(vote),
        commit: commit as LogIndex,
      },
      entries,
      appliedIndex: logBase.index,
      firstSequence: 0,
      limits: { ...LARGE_LIMITS, appendBytes, uncommittedBytes },
      mutationPoints: { ...CORRECT_RAFT, ...start.mutationPoints },
      ...(start.validateChange === undefined ? {} : { validateChange: start.validateChange }),
    });
  }

  /** Takes the next Ready, which must exist, without syncing it. */
  take(): Ready {
    const ready = this.core.takeReady();
    assert.ok(ready !== null, "a Ready is available");
    this.last = ready.number;
    return ready;
  }

  sync(): void {
    this.core.step({ kind: "persisted", number: this.last });
  }

  /** Takes and syncs Readys until there are none. Returns all their messages. */
  settle(): Message[] {
    const sent: Message[] = [];
    for (let ready = this.core.takeReady(); ready !== null; ready = this.core.takeReady()) {
      this.last = ready.number;
      sent.push(...ready.messages, ...ready.messagesAfterPersist);
      this.sync();
    }
    return sent;
  }

  receive(from: number, term: number, body: Body): void {
    const message = { ...body, from: BigInt(from) as MemberId, to: ID, term: term as Term } as Message;
    this.core.step({ kind: "message", message });
  }

  append(from: number, term: number, previous: readonly [number, number], entries: readonly Entry[], commit = 0): void {
    this.receive(from, term, {
      kind: "append",
      previousIndex: previous[0] as LogIndex,
      previousTerm: previous[1] as Term,
      entries,
      commit: commit as LogIndex,
    });
  }

  accept(from: number, index: number): void {
    this.receive(from, this.core.status.term, { kind: "append-response", index: index as LogIndex, rejected: null });
  }

  requestVote(from: number, term: number, kind: "vote" | "pre-vote", lastIndex: number, lastTerm: number): void {
    this.receive(from, term, { kind, lastIndex: lastIndex as LogIndex, lastTerm: lastTerm as Term, transfer: false });
  }

  tick(times = 1): void {
    for (let i = 0; i < times; i++) this.core.step({ kind: "tick" });
  }

  /** Ticks until a pre-vote starts. Returns the number of ticks. */
  tickToCampaign(): number {
    for (let ticks = 1; ticks <= 2 * ELECTION; ticks++) {
      this.tick();
      if (this.core.status.role === "pre-candidate") return ticks;
    }
    throw new Error("no campaign within two election timeouts");
  }

  /** Becomes a candidate by winning the pre-vote. */
  becomeCandidate(): void {
    this.tickToCampaign();
    this.settle();
    const { term } = this.core.status;
    for (let from = 2; this.core.status.role === "pre-candidate"; from++) {
      this.receive(from, term + 1, { kind: "pre-vote-response", granted: true });
    }
  }

  /** Becomes the leader by winning an election. Its no-op entry is synced and sent. */
  becomeLeader(): void {
    this.becomeCandidate();
    this.settle();
    for (let from = 2; this.core.status.role === "candidate"; from++) {
      this.receive(from, this.core.status.term, { kind: "vote-response", granted: true });
    }
    this.settle();
  }

  change(kind: Change["kind"], id: number): void {
    this.core.step({ kind: "change", id, change: { kind, member: member(id) }, context: new Uint8Array(0) });
  }

  voteResponses(): boolean[] {
    return this.settle().flatMap((sent) => (sent.kind === "vote-response" ? [sent.granted] : []));
  }
}
