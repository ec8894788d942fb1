/**
 * A cluster of real Members in one process, in logical time. The test advances the clock, partitions the network, and
 * can delay or fail log syncs.
 */
import assert from "node:assert/strict";
import type { ClusterId, MemberId } from "../../src/base/ids.ts";
import { Prng } from "../../src/base/prng.ts";
import { SILENT } from "../../src/env/trace.ts";
import type { ClusterTransport, ClusterTransportHandler } from "../../src/env/transport.ts";
import { bootstrapStateOf } from "../../src/etcd/cluster/bootstrap.ts";
import { initialMember } from "../../src/etcd/cluster/members.ts";
import { Member } from "../../src/etcd/member/member.ts";
import type { MemberOptions } from "../../src/etcd/member/options.ts";
import type { MemberStorage } from "../../src/etcd/member/storage.ts";
import type { ClusterMember, Message } from "../../src/etcd/model.ts";
import { KvService } from "../../src/etcd/service/kv.ts";
import { ManualClock } from "./manual-clock.ts";
import { ManualStorage } from "./manual-storage.ts";

export const HEARTBEAT_MS = 100;
export const ELECTION_MS = 1000;
/** etcd's request timeout: 5 s plus two election timeouts. */
export const REQUEST_TIMEOUT_MS = 7000;

/** The chunk size for snapshot transfers. */
const CHUNK_BYTES = 100;

export interface TestNode {
  readonly id: MemberId;
  member: Member;
  requests: KvService;
  log: ManualStorage;
  failure: Error | null;
  handler: ClusterTransportHandler<Message> | null;
  /** The peers that the node's transport knows. Messages from `removedPeers` are rejected. */
  peers: ReadonlyMap<MemberId, readonly string[]>;
  removedPeers: ReadonlySet<MemberId>;
  /** Whether the member has learned that it was removed from the cluster. */
  isRemoved: boolean;
}

export function memberOf(id: MemberId): ClusterMember {
  return initialMember(id, [`http://n${id}:2380`]);
}

/** Blocks the installation of received snapshots on the node until the returned function is called. */
export function holdInstall(node: TestNode): () => void {
  const held: (() => void)[] = [];
  const install = node.log.install.bind(node.log);
  node.log.install = async (record) => {
    await new Promise<void>((resolve) => void held.push(resolve));
    return install(record);
  };
  return () => {
    for (const release of held) release();
  };
}

export interface ClusterOptions {
  readonly quotaBytes?: number;
  readonly member?: Partial<MemberOptions>;
}

export class MemberCluster {
  readonly clock: ManualClock = new ManualClock();
  readonly nodes: TestNode[] = [];
  /** Every message sent, delivered or not. */
  readonly sent: Message[] = [];
  readonly #ids: readonly MemberId[];
  readonly #cut = new Set<string>();
  /** While true, snapshot transfers fail. */
  failsSnapshots = false;
  snapshotsDelivered = 0;
  readonly #options: ClusterOptions;
  #soon: (() => void)[] = [];
  #boots = 0;

  constructor(size: number, options: ClusterOptions = {}) {
    this.#ids = Array.from({ length: size }, (_, i) => BigInt(i + 1) as MemberId);
    this.#options = options;
    for (const id of this.#ids) {
      const node = { id } as TestNode;
      this.nodes.push(node);
      this.#boot(node, null);
    }
  }

  /** Starts an additional member that joins the cluster, with empty storage unless `storage` is given. */
  join(number: number, storage: MemberStorage | null = null): TestNode {
    const node = { id: BigInt(number) as MemberId } as TestNode;
    this.nodes.push(node);
    return this.#boot(node, null, storage);
  }

  /** Stops the node and discards it together with its storage. */
  drop(node: TestNode): void {
    this.nodes.splice(this.nodes.indexOf(node), 1);
    node.handler = null;
    void node.member.stop().catch(() => {});
  }

  /** Runs up to `count` queued tasks without advancing the clock. */
  async steps(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      this.#soon.shift()?.();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  node(index: number): TestNode {
    const node = this.nodes[index];
    assert.ok(node !== undefined, `node ${index} exists`);
    return node;
  }

  /** Returns the node that believes it is the leader, or the one with the highest term if several do. */
  leader(among: readonly TestNode[] = this.nodes): TestNode | null {
    const leaders = among.filter((node) => node.member.status.role === "leader");
    return leaders.sort((a, b) => b.member.status.term - a.member.status.term)[0] ?? null;
  }

  /** Runs queued tasks until none are left, without advancing the clock. */
  async settle(): Promise<void> {
    for (let quiet = 0; quiet < 2;) {
      const tasks = this.#soon;
      this.#soon = [];
      for (const task of tasks) task();
      quiet = tasks.length === 0 ? quiet + 1 : 0;
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  async advance(ms: number): Promise<void> {
    const endMs = this.clock.nowMs + ms;
    await this.settle();
    while (this.clock.runNext(endMs)) await this.settle();
    this.clock.nowMs = endMs;
  }

  /** Advances the clock until the condition holds. Fails after one minute of logical time. */
  async until(condition: () => boolean, what: string): Promise<void> {
    const deadlineMs = this.clock.nowMs + 60_000;
    await this.settle();
    while (!condition()) {
      assert.ok(this.clock.nowMs < deadlineMs, `timed out after a minute waiting for: ${what}`);
      await this.advance(10);
    }
  }

  /** Advances the clock until the request completes, and returns its response. */
  async responseTo<Response>(pending: Promise<Response> | Response): Promise<Response> {
    const seen: Response[] = [];
    void Promise.resolve(pending).then((found) => seen.push(found));
    await this.until(() => seen.length > 0, "a response");
    return seen[0] as Response;
  }

  async serving(): Promise<TestNode> {
    await this.until(() => this.nodes.every((node) => node.member.isServing), "all members serve");
    const leader = this.leader();
    assert.ok(leader !== null, "members that serve have a leader");
    return leader;
  }

  /** Partitions the node from all others, in both directions. */
  isolate(node: TestNode): void {
    for (const { id: other } of this.nodes) {
      this.#cut.add(`${node.id}>${other}`);
      this.#cut.add(`${other}>${node.id}`);
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Crashes the node and restarts it from its durable state. */
  restart(node: TestNode): void {
    node.log.crash();
    node.log.closed = true;
    void node.member.stop().catch(() => {});
    node.handler = null;
    this.#boot(node, node.log);
  }

  async stop(): Promise<void> {
    const stopping = Promise.all(this.nodes.map((node) => node.member.stop()));
    await this.settle();
    await stopping;
  }

  get #initialMembers(): readonly ClusterMember[] {
    return this.#ids.map(memberOf);
  }

  #boot(node: TestNode, before: ManualStorage | null, storage: MemberStorage | null = null): TestNode {
    const { id } = node;
    const soon = (action: () => void): unknown => this.#soon.push(action);
    const isInitial = this.#ids.includes(id);
    const log = new ManualStorage(this.clock, soon, isInitial ? bootstrapStateOf(this.#initialMembers) : null, before);
    Object.assign(node, { log, failure: null, handler: null, isRemoved: false });
    this.#boots++;
    this.clock.nowMs += 1;
    node.member = new Member({
      identity: { cluster: 0xc1n as ClusterId, member: id },
      name: `n${id}`,
      clientUrls: [`http://n${id}:2379`],
      initialMembers: isInitial ? this.#initialMembers : [...this.#initialMembers, memberOf(id)],
      heartbeatMs: HEARTBEAT_MS,
      electionMs: ELECTION_MS,
      requestMaxBytes: 1.5 * 1024 ** 2,
      startNumber: 1_700_000_000_000_000 + this.#boots * 1_000_000,
      storage: storage ?? log,
      clock: this.clock,
      transport: this.#transport(id, node),
      trace: SILENT,
      prng: new Prng(this.#boots),
      soon: (turn) => this.#soon.push(turn),
      failed: (error) => {
        assert.equal(node.failure, null, "a member fails once");
        node.failure = error;
      },
      removed: () => {
        assert.ok(!node.isRemoved, "a member is removed once");
        node.isRemoved = true;
      },
      ...this.#options.member,
    });
    node.requests = new KvService(node.member, this.#options.quotaBytes ?? null);
    node.member.start();
    return node;
  }

  #transport(from: MemberId, node: TestNode): ClusterTransport<Message> {
    let open = true;
    const target = (to: MemberId): TestNode | null => {
      const found = this.nodes.find((other) => other.id === to);
      const passes = open && !this.#cut.has(`${from}>${to}`) && node.peers.has(to);
      return found !== undefined && passes ? found : null;
    };
    return {
      receive: (handler) => {
        if (open) node.handler = handler;
      },
      setPeers: (peers, removed) => {
        if (!open) return;
        node.peers = peers;
        node.removedPeers = removed;
      },
      send: (to, messages) => {
        this.sent.push(...messages);
        if (target(to) === null) return;
        this.#soon.push(() => {
          if (this.#cut.has(`${from}>${to}`)) return;
          const other = this.nodes.find(({ id }) => id === to);
          if (other?.removedPeers?.has(from)) node.handler?.removed();
          else other?.handler?.messages(from, messages);
        });
      },
      sendSnapshot: async (to, source) => {
        try {
          const sink = (await target(to)?.handler?.snapshot(from, source.header, source.bytes)) ?? null;
          if (sink === null) return false;
          for (let at = 0; at < source.bytes; at += CHUNK_BYTES) {
            if (target(to) === null || this.failsSnapshots) {
              await sink.discard();
              return false;
            }
            await sink.write(await source.read(at, CHUNK_BYTES));
          }
          const isAccepted = await sink.finish();
          if (isAccepted) this.snapshotsDelivered++;
          return isAccepted;
        } finally {
          await source.close();
        }
      },
      request: async (to, request) => (await target(to)?.handler?.request(from, request)) ?? null,
      close: async () => {
        open = false;
      },
    };
  }
}
