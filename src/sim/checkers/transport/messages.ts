/**
 * Checks what a transport does with Raft's messages:
 *
 * - A message arrives unchanged, at most once on each of the two connections, and never from a removed member.
 * - One that is sent over a connection arrives, or the peer is reported as unreachable.
 * - On a steady link, only a full queue is a reason for that report, and heartbeats get through any congestion.
 * - What waits for a peer has a limit.
 */
import type { MemberId } from "../../../base/ids.ts";
import type { Message } from "../../../etcd/model.ts";
import type { PeerLimits } from "../../../etcd/peer/sender.ts";
import { sizeOf } from "../../../etcd/peer/wire.ts";
import { formatMessage } from "../../../etcd/raft/format.ts";
import { machineName, machineOf, memberId, nameOf } from "../../world/world.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { type Parties, type Party, POLL_US, secondsOf } from "./parties.ts";

/** Equal messages cannot be told apart, so they share a record, and one that arrives stands for all of them. */
interface Sent {
  readonly message: Message;
  sent: number;
  arrived: number;
  /** The channel's `emptied` when it was first sent. */
  readonly emptied: number;
}

/** The messages from one machine to another. */
class Channel {
  readonly records = new Map<number, Sent>();
  /** The messages that must arrive or be reported, and when they were sent. */
  readonly owed = new Map<Sent, number>();
  /** How often the queue was known to be empty, and the size of all that may have stayed in it since. */
  emptied = 0;
  queuedMaxBytes = 0;
  batchMaxBytes = 0;
  /** Whether a heartbeat or a response to one was sent since the last poll. */
  hasBeaten = false;
  /** The number of such polls since one arrived. */
  unheardPolls = 0;
}

/** A transport may hold a message back for this long, even if its connection is idle. */
const HELD_MAX_US = 1_000_000;

export class MessageChecker {
  readonly #parties: Parties;
  readonly #limits: PeerLimits;
  readonly #channels: readonly (readonly Channel[])[];
  /** Whether a transport's `send` is running. A report during that call means that its queue is full. */
  #isSending = false;

  constructor(parties: Parties, limits: PeerLimits) {
    this.#parties = parties;
    this.#limits = limits;
    this.#channels = parties.all.map(() => parties.all.map(() => new Channel()));
  }

  send(sender: Party, peer: MemberId, messages: readonly Message[], send: () => void): void {
    const parties = this.#parties;
    const to = machineOf(peer);
    const channel = this.#channel(sender.number, to);
    const isListed = sender.peers.has(peer);
    // A member that is still loading its store drops what arrives.
    const isOwed = isListed
      ? sender.isConnectedTo(peer) && parties.all[to]?.readyAtUs !== null
      : parties.isSteady(sender, to);
    if (!isListed) parties.world.count("transport: batches to a peer that is not listed");
    let batchBytes = 0;
    for (const message of messages) {
      const key = fingerprintOf(message);
      const record = channel.records.get(key) ?? { message, sent: 0, arrived: 0, emptied: channel.emptied };
      if (record.sent++ === 0) channel.records.set(key, record);
      if (isOwed && !channel.owed.has(record)) channel.owed.set(record, parties.nowUs);
      channel.hasBeaten ||= isBeat(message);
      batchBytes += sizeOf(message);
    }
    channel.queuedMaxBytes += batchBytes;
    channel.batchMaxBytes = Math.max(channel.batchMaxBytes, batchBytes);
    this.#isSending = true;
    send();
    this.#isSending = false;
  }

  arrived(receiver: Party, peer: MemberId, messages: readonly Message[]): void {
    const parties = this.#parties;
    const channel = this.#channels[machineOf(peer)]?.[receiver.number];
    if (receiver.removed.has(peer))
      parties.fail(`${receiver.name} got messages from ${nameOf(peer)}, which it knows to be removed`);
    for (const message of messages) {
      const record = channel?.records.get(fingerprintOf(message));
      if (channel === undefined || record === undefined) {
        parties.fail(`${receiver.name} got a message that ${nameOf(peer)} never sent: ${textOf(message)}`);
        return;
      }
      if (++record.arrived > 2 * record.sent)
        parties.fail(`${receiver.name} got a message from ${nameOf(peer)} more than twice: ${textOf(message)}`);
      channel.owed.delete(record);
      // A message without a payload may have overtaken itself, and still be queued.
      if (record.sent === 1 && record.arrived === 1 && record.emptied === channel.emptied && payloadOf(message) > 0)
        channel.queuedMaxBytes -= sizeOf(message);
      if (isBeat(message)) channel.unheardPolls = 0;
    }
  }

  unreachable(sender: Party, peer: MemberId): void {
    const parties = this.#parties;
    const to = machineOf(peer);
    const channel = this.#channels[sender.number]?.[to];
    if (channel === undefined) {
      parties.fail(`${sender.name} reported ${nameOf(peer)} as unreachable, which is no machine`);
      return;
    }
    channel.owed.clear();
    if (this.#isSending) {
      parties.world.count("transport: send queues overflowed");
      if (channel.queuedMaxBytes <= this.#limits.queueBytes)
        parties.fail(`${sender.name} dropped messages to ${nameOf(peer)} although its queue had room`);
    } else if (parties.isSteady(sender, to)) {
      const calm = secondsOf(parties.nowUs - parties.undisturbedSinceUs(sender, to));
      parties.fail(`${sender.name} reported ${nameOf(peer)} as unreachable after ${calm} without a fault`);
    }
  }

  /** The sender has closed its connection to the peer, or has died. It need not report what that has lost. */
  release(from: number, to: number): void {
    this.#channel(from, to).owed.clear();
  }

  poll(sender: Party, to: number): void {
    const parties = this.#parties;
    const channel = this.#channel(sender.number, to);
    const { hasBeaten, owed } = channel;
    channel.hasBeaten = false;
    this.#checkBacklog(sender, to, channel);
    if (!parties.isSteady(sender, to)) {
      channel.unheardPolls = 0;
      // A member may forget a peer that it does not list whenever that peer's connection ends.
      if (!sender.peers.has(memberId(to))) owed.clear();
      return;
    }
    if (hasBeaten && ++channel.unheardPolls * POLL_US > parties.reconnectUs) {
      const time = secondsOf(parties.reconnectUs);
      parties.fail(`no heartbeat or response from ${sender.name} has reached ${machineName(to)} for ${time}`);
    }
    if (!parties.tcp.isIdle(sender.number, to)) return;
    const [oldest] = owed;
    if (oldest === undefined) {
      channel.emptied++;
      channel.queuedMaxBytes = 0;
    } else if (oldest[1] < parties.nowUs - HELD_MAX_US) {
      const what = `its message of ${(oldest[1] / 1e6).toFixed(6)} s, ${textOf(oldest[0].message)},`;
      parties.fail(`${sender.name} has neither delivered ${what} nor reported ${machineName(to)} as unreachable`);
    }
  }

  #checkBacklog(sender: Party, to: number, { owed, batchMaxBytes }: Channel): void {
    const { queueBytes, streamQueueBytes, streamWindowBytes } = this.#limits;
    // A full queue or a batch each may be waiting, in the stream's queue, and half received.
    const maxBytes = 3 * Math.max(queueBytes, batchMaxBytes) + streamQueueBytes + streamWindowBytes;
    let bytes = 0;
    for (const { message } of owed.keys()) bytes += payloadOf(message);
    if (bytes > maxBytes)
      this.#parties.fail(`${sender.name} holds ${bytes} bytes for ${machineName(to)}, with a queue of ${queueBytes}`);
  }

  #channel(from: number, to: number): Channel {
    return this.#channels[from]?.[to] as Channel;
  }
}

function isBeat({ kind }: Message): boolean {
  return kind === "heartbeat" || kind === "heartbeat-response";
}

/** A lower bound of the message's size on the wire. */
function payloadOf(message: Message): number {
  if (message.kind === "append") return message.entries.reduce((sum, { data }) => sum + data.length, 0);
  return message.kind === "propose" ? message.data.reduce((sum, { length }) => sum + length, 0) : 0;
}

function textOf(message: Message): string {
  return formatMessage(message, nameOf);
}
