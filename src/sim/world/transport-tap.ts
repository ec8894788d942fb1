/** Sits between a member and its transport, shows the observers what passes, and can replay old messages. */
import type { MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import type { ClusterTransport, ClusterTransportHandler, SnapshotSink } from "../../env/transport.ts";
import type { Message } from "../../etcd/model.ts";
import { formatMessage } from "../../etcd/raft/format.ts";
import type { MemberObserver, Observed } from "./observer.ts";
import { machineOf, nameOf, type World } from "./world.ts";

/** The number of messages of each kind that are kept for a replay. */
const KEPT_PER_KIND = 4;

export class TransportTap {
  /** What the running process last told its transport. */
  peers: ReadonlyMap<MemberId, readonly string[]> = new Map();
  removed: ReadonlySet<MemberId> = new Set();
  readonly #machine: Observed;
  readonly #world: World;
  readonly #observers: readonly MemberObserver[];
  readonly #rng: Prng;
  /** A sample of the messages that any process of this machine was given. */
  readonly #kept = new Map<Message["kind"], Message[]>();
  #handler: ClusterTransportHandler<Message> | null = null;

  constructor(machine: Observed, world: World, observers: readonly MemberObserver[]) {
    this.#machine = machine;
    this.#world = world;
    this.#observers = observers;
    this.#rng = world.rng(`replay ${machine.number}`);
  }

  /** Whether the member takes messages: it has loaded its store, and has not closed its transport. */
  get isReceiving(): boolean {
    return this.#handler !== null;
  }

  /** Wraps the transport of a new process. */
  wrap(transport: ClusterTransport<Message>): ClusterTransport<Message> {
    this.#handler = null;
    return {
      send: (to, messages) => {
        for (const observer of this.#observers) for (const message of messages) observer.sent?.(this.#machine, message);
        transport.send(to, messages);
      },
      receive: (handler) => {
        this.#handler = this.#wrapHandler(handler);
        transport.receive(this.#handler);
      },
      setPeers: (peers, removed) => {
        this.peers = peers;
        this.removed = removed;
        transport.setPeers(peers, removed);
      },
      sendSnapshot: (to, source) => transport.sendSnapshot(to, source),
      request: (to, request, timeoutMs) => {
        for (const observer of this.#observers) observer.requested?.(this.#machine, machineOf(to));
        return transport.request(to, request, timeoutMs);
      },
      close: () => {
        this.#handler = null;
        return transport.close();
      },
    };
  }

  /**
   * Delivers some earlier messages once more, also those of past terms and processes. Raft must tolerate any delay and
   * duplication, but random delays rarely span an election or a restart. Call it in the running process.
   */
  replay(): void {
    const chosen = [...this.#kept.values()]
      .flat()
      .filter(({ from }) => !this.removed.has(from) && this.#rng.float() < 0.5);
    while (chosen.length > 0 && this.#handler !== null) {
      const [message] = chosen.splice(this.#rng.below(chosen.length), 1) as [Message];
      this.#world.log(nameOf(message.from), () => `again: ${formatMessage(message, nameOf)}`);
      this.#handler.messages(message.from, [message]);
    }
  }

  #wrapHandler(handler: ClusterTransportHandler<Message>): ClusterTransportHandler<Message> {
    return {
      messages: (from, messages) => {
        for (const message of messages) {
          this.#keep(message);
          for (const observer of this.#observers) observer.arrived?.(this.#machine, message);
        }
        handler.messages(from, messages);
      },
      unreachable: (peer) => handler.unreachable(peer),
      snapshot: async (from, header, bytes) => {
        const [subject, peer] = [this.#machine.number, machineOf(from)];
        this.#world.reach("snapshot offer", subject, peer);
        const sink = await handler.snapshot(from, header, bytes);
        return sink && withFinish(sink, () => this.#world.reach("snapshot arrival", subject, peer));
      },
      request: (from, request) => handler.request(from, request),
      removed: () => handler.removed(),
    };
  }

  /** Each place is replaced eight times less often than the one before it, so the sample has messages of all ages. */
  #keep(message: Message): void {
    let kept = this.#kept.get(message.kind);
    if (kept === undefined) {
      kept = [];
      this.#kept.set(message.kind, kept);
    }
    const place = Math.min(Math.floor(Math.clz32(this.#rng.uint32()) / 3), KEPT_PER_KIND - 1);
    kept[kept.length < KEPT_PER_KIND ? kept.length : place] = message;
  }
}

function withFinish(sink: SnapshotSink, finishing: () => void): SnapshotSink {
  return {
    write: (bytes) => sink.write(bytes),
    finish: () => {
      finishing();
      return sink.finish();
    },
    discard: () => sink.discard(),
  };
}
