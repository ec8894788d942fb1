/** The heartbeats of a ReadIndex round go to a quorum first, and to the other followers only if that is slow. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { ReadHedge } from "../../../src/etcd/member/read-hedge.ts";
import type { Configuration } from "../../../src/etcd/model.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const id = (number: number): MemberId => BigInt(number) as MemberId;
const members = (voters: readonly number[], learners: readonly number[] = []): Configuration => ({
  voters: voters.map(id),
  learners: learners.map(id),
});

/** Member 1 as the leader. Its methods return the members that heartbeats went to. */
class Leader {
  configuration: Configuration;
  term = 2;
  commit = 0;
  readonly #clock = new ManualClock();
  #late: number[] = [];
  readonly hedge = new ReadHedge(this.#clock, (messages) => this.#late.push(...messages.map(({ to }) => Number(to))));

  constructor(configuration: Configuration) {
    this.configuration = configuration;
  }

  round(readRound: number, isTick = false): readonly number[] {
    const { voters, learners } = this.configuration;
    const fields = { from: id(1), term: this.term as Term, commit: this.commit as LogIndex, readRound };
    const all = [...voters, ...learners].filter((to) => to !== id(1));
    const beats = all.map((to) => ({ kind: "heartbeat" as const, to, ...fields }));
    return this.hedge.hold(beats, this.configuration, isTick).map(({ to }) => Number(to));
  }

  answer(from: number, readRound: number, term = this.term): void {
    this.hedge.answered({ kind: "heartbeat-response", from: id(from), to: id(1), term: term as Term, readRound });
  }

  wait(): readonly number[] {
    this.#late = [];
    this.#clock.advance(2);
    return this.#late;
  }
}

test("a round that a quorum confirms in time never reaches the other followers", () => {
  const leader = new Leader(members([1, 2, 3, 4, 5]));
  assert.deepEqual(leader.round(1), [2, 3]);
  leader.answer(2, 1);
  leader.answer(3, 1);
  assert.deepEqual(leader.wait(), []);
  assert.deepEqual(leader.round(2), [2, 3]);
  leader.answer(2, 2);
  assert.deepEqual(leader.wait(), [4, 5], "one answer is no quorum of five");
});

test("a slow follower delays one round, and the follower that answered first replaces it", () => {
  const leader = new Leader(members([1, 2, 3]));
  assert.deepEqual([leader.round(1), leader.wait()], [[2], [3]]);
  leader.answer(3, 1);
  leader.answer(2, 1);
  assert.deepEqual(leader.round(2), [3]);
});

test("periodic heartbeats, new commit indexes and learners are never held", () => {
  const leader = new Leader(members([1, 2, 3], [4]));
  assert.deepEqual(leader.round(1), [2, 4]);
  assert.deepEqual([leader.round(1, true), leader.wait()], [[2, 3, 4], []]);
  leader.commit = 7;
  assert.deepEqual(leader.round(2), [2, 3, 4]);
  assert.deepEqual(leader.round(3), [2, 4]);
});

test("answers from another term confirm nothing, and nothing is sent after stop", () => {
  const leader = new Leader(members([1, 2, 3]));
  leader.round(1);
  leader.answer(2, 900, 1);
  assert.deepEqual(leader.wait(), [3]);
  leader.round(2);
  leader.hedge.stop();
  assert.deepEqual(leader.wait(), []);
});

test("a leader that has removed itself needs a quorum of the others", () => {
  assert.deepEqual(new Leader(members([2, 3, 4])).round(1), [2, 3]);
});
