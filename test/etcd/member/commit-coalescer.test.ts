/** A leader's commit-only appends are delayed by at most a millisecond, and dropped when superseded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { CommitCoalescer } from "../../../src/etcd/member/commit-coalescer.ts";
import type { Configuration, Entry, ImmediateMessage } from "../../../src/etcd/model.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const [leader, peer, other] = [1n, 2n, 3n] as MemberId[] as [MemberId, MemberId, MemberId];
const three: Configuration = { voters: [leader, peer, other], learners: [] };

test("a commit update that no append supersedes is sent after the delay, and only the latest one", () => {
  const { clock, coalescer, sent } = makeCoalescer();
  assert.deepEqual(coalescer.hold([append(peer, 0, 5)], three), []);
  assert.deepEqual(coalescer.hold([append(peer, 0, 6), append(other, 0, 6)], three), []);
  clock.advance(0.5);
  assert.deepEqual(sent, []);
  clock.advance(0.5);
  assert.deepEqual(sent, [append(peer, 0, 6), append(other, 0, 6)]);
  clock.advance(10);
  assert.equal(sent.length, 2);
});

test("an append with entries is sent at once and supersedes the commit update for that peer only", () => {
  const { clock, coalescer, sent } = makeCoalescer();
  coalescer.hold([append(peer, 0, 5), append(other, 0, 5)], three);
  assert.deepEqual(coalescer.hold([append(peer, 3, 5)], three), [append(peer, 3, 5)]);
  clock.advance(1);
  assert.deepEqual(sent, [append(other, 0, 5)]);
});

test("commit updates are not delayed for a peer that forwarded a proposal, or for a removed member", () => {
  const { clock, coalescer, sent } = makeCoalescer();
  coalescer.forwarded(peer);
  assert.deepEqual(coalescer.hold([append(peer, 0, 5)], three), [append(peer, 0, 5)]);
  assert.deepEqual(coalescer.hold([append(peer, 0, 6)], three), [], "only the next update is urgent");
  assert.deepEqual(coalescer.hold([append(other, 0, 6)], { voters: [leader, peer], learners: [] }), [
    append(other, 0, 6),
  ]);
  clock.advance(1);
  assert.deepEqual(sent, [append(peer, 0, 6)]);
});

test("a delayed commit update travels with a read index, whose reads would wait for it", () => {
  const { clock, coalescer, sent } = makeCoalescer();
  coalescer.hold([append(peer, 0, 5), append(other, 0, 5)], three);
  const index: ImmediateMessage = { kind: "read-index-response", ...address(peer), id: 1, index: 5 as LogIndex };
  assert.deepEqual(coalescer.hold([index], three), [index, append(peer, 0, 5)]);
  clock.advance(1);
  assert.deepEqual(sent, [append(other, 0, 5)]);
});

test("other messages are sent at once and in order, and nothing is sent after stop", () => {
  const { clock, coalescer, sent } = makeCoalescer();
  const beat: ImmediateMessage = { kind: "heartbeat", ...address(peer), commit: 5 as LogIndex, readRound: 1 };
  assert.deepEqual(coalescer.hold([beat, append(peer, 0, 5), append(other, 1, 5)], three), [beat, append(other, 1, 5)]);
  coalescer.stop();
  clock.advance(10);
  assert.deepEqual(sent, []);
});

function makeCoalescer(): { clock: ManualClock; coalescer: CommitCoalescer; sent: ImmediateMessage[] } {
  const clock = new ManualClock();
  const sent: ImmediateMessage[] = [];
  return { clock, coalescer: new CommitCoalescer(clock, (messages) => sent.push(...messages)), sent };
}

function address(to: MemberId): { from: MemberId; to: MemberId; term: Term } {
  return { from: leader, to, term: 2 as Term };
}

function append(to: MemberId, entries: number, commit: number): ImmediateMessage {
  const previous = { previousIndex: 7 as LogIndex, previousTerm: 2 as Term };
  const all = Array.from({ length: entries }, (_, i): Entry => {
    return { term: 2 as Term, index: (8 + i) as LogIndex, kind: "normal", data: new Uint8Array(0) };
  });
  return { kind: "append", ...address(to), ...previous, entries: all, commit: commit as LogIndex };
}
