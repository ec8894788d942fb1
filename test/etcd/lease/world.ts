/**
 * A minimal model of a cluster for testing lessors. It has one shared log and one true leader, whatever each node
 * believes. Messages are sent in `exchange` and received in `run`. A paused node does not run, and finds its messages
 * when it resumes.
 */
import assert from "node:assert/strict";
import { type MemberId, NO_MEMBER, type Term } from "../../../src/base/ids.ts";
import { MemoryBuckets } from "../../../src/etcd/backend/buckets.ts";
import { type ForwarderHost, LeaseForwarder } from "../../../src/etcd/lease/forwarder.ts";
import { Leases } from "../../../src/etcd/lease/leases.ts";
import { type LeaseCommand, Lessor, type LessorHost } from "../../../src/etcd/lease/lessor.ts";

export const ELECTION_MS = 1000;
export const TIMEOUT_MS = 7000;

export interface Entry {
  readonly command: LeaseCommand | { readonly leaseGrant: { readonly id: bigint; readonly ttl: number } } | null;
  readonly term: Term;
  readonly committedMs: number;
}

/**
 * A message in flight. `exchange` resolves it against the world and returns the sender's continuation, or null if it
 * must wait.
 */
interface Pending {
  readonly exchange: () => (() => void) | null;
}

export class Node {
  readonly id: MemberId;
  readonly leases: Leases = new Leases(new MemoryBuckets());
  readonly lessor: Lessor;
  readonly forwarder: LeaseForwarder;
  isPaused = false;
  /** The leader and term that this node believes in, which may be stale. */
  leader: MemberId = NO_MEMBER;
  term = 0 as Term;
  readonly #world: World;
  readonly outbox: Pending[] = [];
  readonly inbox: (() => void)[] = [];
  #applied = 0;

  constructor(world: World, id: MemberId) {
    this.#world = world;
    this.id = id;
    const nowMs = (): number => world.nowMs;
    const lessorHost: LessorHost = {
      nowMs,
      confirmLeadership: () => this.#confirm(),
      backlog: () => [],
      readBarrier: async () => true,
      proposeAsLeader: (command, term) => this.#propose(command, term),
    };
    const forwarderHost: ForwarderHost = {
      self: id,
      nowMs,
      leader: () => this.leader,
      request: (to, request, timeoutMs) => this.#request(to, request, timeoutMs),
    };
    this.lessor = new Lessor(this.leases, lessorHost, ELECTION_MS);
    this.forwarder = new LeaseForwarder(this.lessor, forwarderHost, {
      timeoutMs: TIMEOUT_MS,
      peerTimeoutMs: ELECTION_MS,
    });
  }

  /** Applies committed entries, handles received messages, and ticks. */
  run(): void {
    if (this.isPaused) return;
    for (; this.#applied < this.#world.log.length; this.#applied++)
      this.#apply(this.#world.log[this.#applied] as Entry);
    for (const take of this.inbox.splice(0)) take();
    this.lessor.tick(this.#world.nowMs);
    this.forwarder.tick(this.#world.nowMs);
  }

  /** Updates this node's view to the true leader and term. */
  learnLeader(): void {
    if (this.isPaused) return;
    this.term = this.#world.term;
    this.leader = this.#world.leader;
    if (this.leader === this.id) this.lessor.promote(this.term);
    else this.lessor.demote();
  }

  get applied(): number {
    return this.#applied;
  }

  #apply({ command }: Entry): void {
    if (command === null) return;
    if ("leaseGrant" in command) this.leases.grant(command.leaseGrant.id, command.leaseGrant.ttl);
    else if (command.leaseRevoke) {
      if (this.leases.get(command.leaseRevoke.id) !== null) this.leases.revoke(command.leaseRevoke.id);
    } else
      for (const { id, remainingTtl } of command.leaseCheckpoint?.checkpoints ?? [])
        this.leases.checkpoint(id, remainingTtl);
  }

  /** Succeeds if this node is the true leader and a majority is running. Fails if it was replaced; otherwise waits. */
  #confirm(): Promise<Term | null> {
    const { term } = this;
    return new Promise((resolve) => {
      const exchange = (): (() => void) | null => {
        if (!this.#world.isLeader(this.id, term)) return () => resolve(null);
        return this.#world.hasQuorum() ? () => resolve(term) : null;
      };
      this.outbox.push({ exchange });
    });
  }

  #propose(command: LeaseCommand, term: Term): Promise<boolean> {
    return new Promise((resolve) => {
      const exchange = (): (() => void) | null => {
        if (!this.#world.isLeader(this.id, term)) return () => resolve(false);
        if (!this.#world.hasQuorum()) return null;
        this.#world.commit(command);
        return () => resolve(true);
      };
      this.outbox.push({ exchange });
    });
  }

  #request(to: MemberId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    const untilMs = this.#world.nowMs + timeoutMs;
    return new Promise((resolve) => {
      let sent = false;
      let reply: Uint8Array | null = null;
      const ask = (): void => {
        void this.#world
          .node(to)
          .forwarder.handlePeerRequest(request)
          .then((bytes) => {
            reply = bytes;
          });
      };
      const exchange = (): (() => void) | null => {
        if (!sent) this.#world.node(to).inbox.push(ask);
        sent = true;
        if (reply !== null) return () => resolve(reply);
        return this.#world.nowMs >= untilMs ? () => resolve(null) : null;
      };
      this.outbox.push({ exchange });
    });
  }
}

export class World {
  nowMs = 1_000_000;
  term = 1 as Term;
  leader: MemberId = 1n as MemberId;
  readonly log: Entry[] = [];
  readonly nodes: readonly Node[];

  constructor(size: number) {
    this.nodes = Array.from({ length: size }, (_, i) => new Node(this, BigInt(i + 1) as MemberId));
    this.commit(null);
    for (const node of this.nodes) node.learnLeader();
  }

  node(id: MemberId | number): Node {
    const node = this.nodes[Number(id) - 1];
    assert.ok(node !== undefined, `node ${id} exists`);
    return node;
  }

  isLeader(id: MemberId, term: Term): boolean {
    return id === this.leader && term === this.term;
  }

  hasQuorum(): boolean {
    return this.nodes.filter(({ isPaused }) => !isPaused).length * 2 > this.nodes.length;
  }

  commit(command: Entry["command"]): void {
    this.log.push({ command, term: this.term, committedMs: this.nowMs });
  }

  grant(id: bigint, ttl: number): void {
    this.commit({ leaseGrant: { id, ttl } });
  }

  /** Makes `id` the true leader of a new term. Nodes find out only through `learnLeader`. */
  elect(id: MemberId | number): void {
    this.term = (this.term + 1) as Term;
    this.leader = BigInt(id) as MemberId;
    this.commit(null);
  }

  /** Resolves the messages in flight against the current state of the world. */
  async exchange(): Promise<void> {
    for (const node of this.nodes) {
      for (const pending of node.outbox.splice(0)) {
        const take = pending.exchange();
        if (take === null) node.outbox.push(pending);
        else node.inbox.push(take);
      }
    }
    await new Promise((resolve) => setImmediate(resolve));
  }

  async run(): Promise<void> {
    for (const node of this.nodes) node.run();
    await new Promise((resolve) => setImmediate(resolve));
  }

  /** Runs a few message rounds without advancing time. Retries may still be pending afterwards. */
  async settle(): Promise<void> {
    for (let i = 0; i < 4; i++) {
      await this.run();
      await this.exchange();
    }
    await this.run();
  }

  /** Advances time in steps. In each, all running nodes learn the leader and exchange their messages. */
  async advance(ms: number, stepMs = 100): Promise<void> {
    for (const endMs = this.nowMs + ms; ; this.nowMs = Math.min(endMs, this.nowMs + stepMs)) {
      for (const node of this.nodes) node.learnLeader();
      await this.settle();
      if (this.nowMs >= endMs) return;
    }
  }

  /** When the lease's revocation was committed, or null. */
  revokedMs(id: bigint): number | null {
    const entry = this.log.find(
      ({ command }) => command !== null && "leaseRevoke" in command && command.leaseRevoke?.id === id,
    );
    return entry?.committedMs ?? null;
  }
}
