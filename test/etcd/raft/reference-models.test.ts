/**
 * Property tests of the Raft core's data structures against simple reference models. fast-check prints the seed of a
 * failure.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import type { Change, Configuration, Entry } from "../../../src/etcd/model.ts";
import {
  applyChange,
  ConfigurationHistory,
  encodeConfigData,
  isSingleStep,
  makeConfiguration,
} from "../../../src/etcd/raft/configuration.ts";
import { RaftLog } from "../../../src/etcd/raft/log.ts";
import { CORRECT_RAFT } from "../../../src/etcd/raft/mutation-points.ts";
import { Progress } from "../../../src/etcd/raft/progress.ts";
import { isMajority, majorityIndex, voteResult } from "../../../src/etcd/raft/quorum.ts";
import { UnsyncedBatches } from "../../../src/etcd/raft/unsynced.ts";
import fc from "../../support/fast-check.ts";

const ids = (count: number): MemberId[] => Array.from({ length: count }, (_, i) => BigInt(i + 1) as MemberId);

function newLog(entries: readonly Entry[]): RaftLog {
  const base = { index: 0 as LogIndex, term: 0 as Term, configuration: { voters: ids(3), learners: [] } };
  return new RaftLog({ base, entries, committed: 0 as LogIndex, applied: 0 as LogIndex }, CORRECT_RAFT);
}

test("a majority index is the largest index that more than half have reached", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(12), { minLength: 1, maxLength: 9 }), (reached) => {
      let expected = 0;
      for (let index = 0; index <= 12; index++) {
        if (reached.filter((own) => own >= index).length * 2 > reached.length) expected = index;
      }
      assert.equal(majorityIndex(reached as LogIndex[]), expected);
    }),
  );
});

test("an election is won when more than half grant, and lost when no outcome of the rest could win it", async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(true, false, null), { minLength: 1, maxLength: 7 }), (answers) => {
      const voters = ids(answers.length);
      const votes = new Map<MemberId, boolean>();
      for (const [i, answer] of answers.entries()) if (answer !== null) votes.set(voters[i] as MemberId, answer);
      const wins = (granted: number): boolean => granted * 2 > answers.length;
      const granted = answers.filter((answer) => answer === true).length;
      const open = answers.filter((answer) => answer === null).length;
      const expected = wins(granted) ? "won" : wins(granted + open) ? "pending" : "lost";
      assert.equal(voteResult(voters.length, votes), expected);
      const present = new Set(voters.filter((_, i) => answers[i] === true));
      assert.equal(isMajority(voters, present.add(99n as MemberId)), wins(granted));
    }),
  );
});

/** Reference model: the whole log as an array, and a disk that completes writes in order. */
class LogModel {
  entries: Entry[] = [];
  committed = 0;
  applied = 0;
  /** The last compacted index. The model keeps the compacted entries. */
  base = 0;
  writes: { readonly number: number; readonly entries: readonly Entry[] }[] = [];
  disk: Entry[] = [];

  write(to: Entry[], entries: readonly Entry[]): void {
    const first = entries[0];
    if (first !== undefined) to.splice(first.index - 1, to.length, ...entries);
  }

  /** The length of the log prefix that is on the disk, entry for entry. */
  durable(): number {
    let index = 0;
    while (index < this.entries.length && this.disk[index] === this.entries[index]) index++;
    return index;
  }
}

type LogStep =
  | { readonly kind: "append"; readonly from: number; readonly terms: readonly number[] }
  | { readonly kind: "mismatch" }
  | { readonly kind: "take" }
  | { readonly kind: "sync"; readonly count: number }
  | { readonly kind: "commit"; readonly index: number }
  | { readonly kind: "compact"; readonly index: number }
  | { readonly kind: "snapshot"; readonly ahead: number };

const logStep: fc.Arbitrary<LogStep> = fc.oneof(
  fc.record({
    kind: fc.constant("append" as const),
    from: fc.nat(8),
    terms: fc.array(fc.integer({ min: 1, max: 3 }), { minLength: 1, maxLength: 4 }),
  }),
  fc.record({ kind: fc.constant("mismatch" as const) }),
  fc.record({ kind: fc.constant("take" as const) }),
  fc.record({ kind: fc.constant("sync" as const), count: fc.integer({ min: 1, max: 3 }) }),
  fc.record({ kind: fc.constant("commit" as const), index: fc.nat(8) }),
  fc.record({ kind: fc.constant("compact" as const), index: fc.nat(8) }),
  fc.record({ kind: fc.constant("snapshot" as const), ahead: fc.integer({ min: 1, max: 3 }) }),
);

test("a log's indexes stay correct through appends, truncations, snapshots and late syncs", async () => {
  await fc.assert(
    fc.property(fc.array(logStep, { maxLength: 40 }), (steps) => {
      const log = newLog([]);
      const unsynced = new UnsyncedBatches();
      const model = new LogModel();
      let number = 0;
      for (const step of steps) {
        if (step.kind === "append") follow(log, unsynced, model, step.from, step.terms);
        else if (step.kind === "mismatch") {
          const beyond = { index: (model.entries.length + 1) as LogIndex, term: 1 as Term };
          assert.equal(log.tryAppend(beyond, []), null);
        } else if (step.kind === "take") {
          const entries = log.takeEntriesToPersist();
          if (entries.length === 0) continue;
          number++;
          model.writes.push({ number, entries });
          unsynced.handOut({ number, term: 1 as Term, vote: 1n as MemberId, index: log.handedOut });
        } else if (step.kind === "sync") {
          const done = model.writes.splice(0, step.count);
          for (const write of done) model.write(model.disk, write.entries);
          const batch = unsynced.complete(done.at(-1)?.number ?? 0);
          if (batch !== null) log.persistedTo(batch.index);
        } else if (step.kind === "compact") {
          model.base = Math.max(model.base, Math.min(step.index, model.applied));
          log.compact(model.base as LogIndex);
        } else if (step.kind === "snapshot") restore(log, unsynced, model, step.ahead);
        else {
          model.committed = Math.max(model.committed, Math.min(step.index, model.entries.length));
          log.commitTo(model.committed as LogIndex);
        }
        compare(log, model);
      }
    }),
    { numRuns: 2000 },
  );
});

/** Restores a snapshot beyond the commit index. The model invents the entries that it covers. */
function restore(log: RaftLog, unsynced: UnsyncedBatches, model: LogModel, ahead: number): void {
  const index = model.committed + ahead;
  const term = (model.entries.at(-1)?.term ?? 0) as Term;
  log.restore({ index: index as LogIndex, term, configuration: { voters: ids(3), learners: [] } });
  unsynced.truncated(log.handedOut);
  const known = model.entries.slice(0, Math.min(index, model.committed));
  const unknown = Array.from({ length: index - known.length }, (_, i): Entry => {
    return { index: (known.length + i + 1) as LogIndex, term, kind: "normal", data: new Uint8Array(0) };
  });
  model.entries = [...known, ...unknown];
  model.disk = [...model.entries];
  model.writes = [];
  model.committed = index;
  model.applied = index;
  model.base = index;
}

/** Appends a leader's entries, at or after the commit index and with non-decreasing terms, to both log and model. */
function follow(
  log: RaftLog,
  unsynced: UnsyncedBatches,
  model: LogModel,
  from: number,
  terms: readonly number[],
): void {
  const previous = Math.min(Math.max(from, model.committed), model.entries.length);
  const previousTerm = model.entries[previous - 1]?.term ?? (0 as Term);
  let term = previousTerm as number;
  const entries = terms.map((wanted, i): Entry => {
    term = Math.max(term, wanted);
    return { index: (previous + 1 + i) as LogIndex, term: term as Term, kind: "normal", data: new Uint8Array(i) };
  });
  const first = entries.findIndex((entry) => model.entries[entry.index - 1]?.term !== entry.term);
  if (first >= 0) model.write(model.entries, entries.slice(first));
  const matched = log.tryAppend({ index: previous as LogIndex, term: previousTerm }, entries);
  unsynced.truncated(log.handedOut);
  assert.equal(matched, previous + entries.length);
}

function compare(log: RaftLog, model: LogModel): void {
  assert.equal(log.lastIndex, model.entries.length);
  assert.equal(log.lastTerm, model.entries.at(-1)?.term ?? 0);
  assert.equal(log.committed, model.committed);
  assert.equal(log.base.index, model.base);
  assert.deepEqual(log.slice((model.base + 1) as LogIndex, Number.MAX_SAFE_INTEGER), model.entries.slice(model.base));
  assert.ok(log.persisted <= model.durable(), `persisted ${log.persisted}, but the disk holds ${model.durable()}`);
  if (model.writes.length === 0) {
    assert.equal(log.persisted, log.handedOut, "every completed write counts as persisted");
  }
  const applicable = Math.max(model.applied, Math.min(model.committed, log.persisted));
  const applied = log.takeEntriesToApply();
  assert.deepEqual(applied, model.entries.slice(model.applied, applicable));
  model.applied = applicable;
  for (let index = 0; index <= model.entries.length; index++) {
    for (let term = 0; term <= 4; term++) {
      let expected = index;
      while (expected > 0 && (model.entries[expected - 1] as Entry).term > term) expected--;
      if (expected < model.base) expected = Math.min(index, model.base - 1);
      assert.equal(log.findConflictByTerm(index as LogIndex, term as Term).index, expected);
    }
  }
}

test("a slice holds at least one entry and no more data than its limit", async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(9), { minLength: 1, maxLength: 12 }), fc.nat(30), fc.nat(11), (sizes, limit, start) => {
      const entries = sizes.map((size, i): Entry => {
        return { index: (i + 1) as LogIndex, term: 1 as Term, kind: "normal", data: new Uint8Array(size) };
      });
      const log = newLog(entries);
      const from = Math.min(start, sizes.length - 1);
      let count = 1;
      const bytes = (until: number): number => sizes.slice(from, from + until).reduce((sum, size) => sum + size, 0);
      while (from + count < sizes.length && bytes(count + 1) <= limit) count++;
      assert.deepEqual(log.slice((from + 1) as LogIndex, limit), entries.slice(from, from + count));
      assert.equal(log.bytesBetween(from as LogIndex, (from + count) as LogIndex), bytes(count));
      const within = log.startWithin((from + count) as LogIndex, limit);
      const before = (start: number): number => sizes.slice(start, from + count).reduce((sum, size) => sum + size, 0);
      assert.ok(before(within) <= limit && (within === 0 || before(within - 1) > limit), `from ${within} on`);
    }),
  );
});

const someMembers: fc.Arbitrary<Configuration> = fc
  .tuple(fc.subarray(ids(5), { minLength: 1 }), fc.subarray(ids(5)))
  .map(([voters, rest]) =>
    makeConfiguration(
      voters,
      rest.filter((id) => !voters.includes(id)),
    ),
  );
const someChange: fc.Arbitrary<Change> = fc.record({
  kind: fc.constantFrom("add-voter", "add-learner", "promote", "remove", "update"),
  member: fc.constantFrom(...ids(6)),
});

function subsets(members: readonly MemberId[]): readonly (readonly MemberId[])[] {
  return Array.from({ length: 2 ** members.length }, (_, bits) => members.filter((_id, i) => (bits >> i) % 2 === 1));
}

test("majorities before and after a single change always overlap, so no joint consensus is needed", async () => {
  const majorities = (voters: readonly MemberId[]): readonly (readonly MemberId[])[] =>
    subsets(voters).filter((set) => set.length * 2 > voters.length);
  const overlap = (one: Configuration, other: Configuration): boolean =>
    majorities(one.voters).every((a) => majorities(other.voters).every((b) => a.some((id) => b.includes(id))));
  await fc.assert(
    fc.property(someMembers, someChange, someMembers, (before, change, any) => {
      const after = applyChange(before, change);
      if (typeof after !== "string") assert.ok(isSingleStep(before, after) && overlap(before, after));
      if (isSingleStep(before, any)) assert.ok(overlap(before, any));
    }),
    { numRuns: 500 },
  );
});

test("a change updates the voter and learner sets as specified, or is rejected", async () => {
  await fc.assert(
    fc.property(someMembers, someChange, (before, { kind, member }) => {
      const after = applyChange(before, { kind, member });
      const voters = new Set(before.voters);
      const learners = new Set(before.learners);
      const named = voters.has(member) || learners.has(member);
      if (kind === "update") {
        if (named) assert.deepEqual(after, before);
        else assert.equal(after, "member-unknown");
        return;
      }
      learners.delete(member);
      if (kind === "remove") voters.delete(member);
      else if (kind === "add-learner") learners.add(member);
      else voters.add(member);
      const isSensible = kind === "promote" ? before.learners.includes(member) : named === (kind === "remove");
      if (!isSensible || voters.size === 0) assert.equal(typeof after, "string");
      else assert.deepEqual(after, makeConfiguration([...voters], [...learners]));
    }),
    { numRuns: 1000 },
  );
});

test("the configuration at each index is that of the last config entry, through truncation and compaction", async () => {
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.record({ kind: fc.constant("change" as const), change: someChange }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant("append" as const) }) },
    {
      weight: 1,
      arbitrary: fc.record({ kind: fc.constant("truncate" as const), from: fc.integer({ min: 1, max: 20 }) }),
    },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant("compact" as const), index: fc.nat(20) }) },
  );
  await fc.assert(
    fc.property(someMembers, fc.array(step, { maxLength: 30 }), (initial, steps) => {
      const history = new ConfigurationHistory(0 as LogIndex, initial);
      // The reference model: the configuration in effect at each index.
      const model: Configuration[] = [initial];
      let base = 0;
      for (const each of steps) {
        const index = model.length as LogIndex;
        const latest = model.at(-1) as Configuration;
        if (each.kind === "change" || each.kind === "append") {
          const after = each.kind === "change" ? applyChange(latest, each.change) : "nothing";
          const isChange = typeof after !== "string";
          const data = isChange ? encodeConfigData(after, Buffer.from("why")) : new Uint8Array(3);
          history.append({ index, term: 1 as Term, kind: isChange ? "config" : "normal", data });
          model.push(isChange ? after : latest);
        } else if (each.kind === "truncate" && each.from > base) {
          history.truncate(each.from as LogIndex);
          model.length = Math.min(model.length, each.from);
        } else if (each.kind === "compact") {
          base = Math.max(base, Math.min(each.index, model.length - 1));
          history.compact(base as LogIndex);
        }
        for (let at = base; at < model.length; at++) assert.deepEqual(history.at(at as LogIndex), model[at]);
        assert.deepEqual(history.latest, model.at(-1));
        const since = model.findLastIndex((one, at) => at === base || (at > base && one !== model[at - 1]));
        assert.equal(history.latestIndex, since);
      }
    }),
    { numRuns: 1000 },
  );
});

test("progress: match is the highest acknowledgement, the window holds, and a live peer catches up despite loss", async () => {
  const event = fc.oneof(
    { weight: 4, arbitrary: fc.constant("send" as const) },
    { weight: 4, arbitrary: fc.constant("arrive" as const) },
    { weight: 2, arbitrary: fc.constant("overtake" as const) },
    { weight: 1, arbitrary: fc.constant("lose" as const) },
    { weight: 1, arbitrary: fc.constant("stale" as const) },
    { weight: 1, arbitrary: fc.constant("unreachable" as const) },
    { weight: 1, arbitrary: fc.constant("beat" as const) },
    { weight: 1, arbitrary: fc.constant("compact" as const) },
    { weight: 1, arbitrary: fc.constant("snapshot arrives" as const) },
    { weight: 1, arbitrary: fc.constant("snapshot breaks" as const) },
  );
  await fc.assert(
    fc.property(
      fc.array(event, { maxLength: 60 }),
      fc.integer({ min: 1, max: 3 }),
      fc.nat(6),
      (events, window, held) => {
        const peer = new PeerModel(window, held);
        for (const what of events) {
          peer.handle(what);
          peer.check(window);
        }
        for (let i = 0; i < 100 && peer.progress.match < PeerModel.LAST; i++) {
          peer.handle("beat");
          while (peer.send());
          peer.handle("snapshot arrives");
          while (peer.inTransit.length > 0) peer.handle("arrive");
        }
        assert.equal(peer.progress.match, PeerModel.LAST, "a live peer catches up");
      },
    ),
    { numRuns: 1000 },
  );
});

type PeerEvent =
  | "send"
  | "arrive"
  | "overtake"
  | "lose"
  | "stale"
  | "unreachable"
  | "beat"
  | "compact"
  | "snapshot arrives"
  | "snapshot breaks";

/**
 * A leader with a fixed log of ten entries, compacted up to `base`, and a follower that holds the first `length` of
 * them.
 */
class PeerModel {
  static readonly LAST: number = 10;
  readonly progress: Progress;
  length: number;
  base = 0;
  /** The index of the one snapshot in flight. Its transfer continues even if earlier appends make it redundant. */
  snapshot: number | null = null;
  inTransit: { readonly previous: number; readonly last: number }[] = [];
  best = 0;

  constructor(window: number, held: number) {
    this.progress = new Progress((PeerModel.LAST + 1) as LogIndex, window);
    this.length = held;
  }

  handle(what: PeerEvent): void {
    if (what === "send") this.send();
    else if (what === "arrive") this.#arrive(this.inTransit.shift());
    else if (what === "overtake") this.#arrive(this.inTransit.pop());
    else if (what === "lose") this.inTransit.shift();
    else if (what === "stale") this.progress.accepted(Math.floor(this.best / 2) as LogIndex);
    else if (what === "unreachable") this.progress.probe();
    else if (what === "compact") this.base = Math.min(this.base + 2, PeerModel.LAST);
    else if (what === "snapshot arrives") this.#endSnapshot(true);
    else if (what === "snapshot breaks") this.#endSnapshot(false);
    else {
      this.progress.heartbeatElapsed();
      this.progress.heartbeatAcknowledged();
    }
  }

  #endSnapshot(arrives: boolean): void {
    const index = this.snapshot;
    if (index === null) return;
    this.snapshot = null;
    if (arrives) this.length = Math.max(this.length, index);
    this.progress.snapshotEnded(arrives ? (index as LogIndex) : null);
    if (arrives) this.#accept(index);
  }

  #accept(index: number): void {
    this.best = Math.max(this.best, index);
    this.progress.accepted(index as LogIndex);
  }

  /** Sends an append of at most two entries if progress allows, or a snapshot if the entries are compacted. */
  send(): boolean {
    const { progress } = this;
    if (progress.next <= this.base) {
      if (!progress.maySend && !progress.mustSend) return false;
      progress.snapshot(this.base as LogIndex);
      this.snapshot ??= this.base;
      return true;
    }
    const wanted = progress.maySend && (progress.next <= PeerModel.LAST || progress.mustSend);
    if (!wanted && !progress.mustSend) return false;
    const previous = progress.next - 1;
    const last = progress.maySend ? Math.min(previous + 2, PeerModel.LAST) : previous;
    progress.sent(last as LogIndex);
    this.inTransit.push({ previous, last });
    return true;
  }

  #arrive(append: { readonly previous: number; readonly last: number } | undefined): void {
    if (append === undefined) return;
    if (append.previous > this.length) {
      this.progress.rejected(append.previous as LogIndex, this.length as LogIndex);
      return;
    }
    this.length = Math.max(this.length, append.last);
    this.#accept(append.last);
  }

  check(window: number): void {
    const { match, next, inFlight, state } = this.progress;
    assert.equal(match, this.best, "match is the highest acknowledgement so far");
    assert.ok(match < next && next <= PeerModel.LAST + 1, `${match} < ${next}`);
    assert.ok(inFlight <= window, "the window is kept");
    if (state !== "replicate") assert.equal(inFlight, 0);
    const isInTransit = this.snapshot !== null;
    if (state === "snapshot") assert.ok(isInTransit, "a peer that waits for a snapshot is sent one");
    else if (isInTransit)
      assert.ok(match >= (this.snapshot ?? 0), "appends resume during a snapshot only when it is redundant");
  }
}
