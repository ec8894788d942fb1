/**
 * Checks snapshot transfers:
 *
 * - A transfer ends, closes its source once, and reports success only if the peer has accepted the snapshot.
 * - It fails only for a reason: a fault, an error of a disk, a refusal, or another member's snapshot.
 * - A sink gets one call at a time, is finished only with the sender's bytes, and is otherwise discarded.
 */
import { crc32c } from "../../../base/crc32c.ts";
import type { MemberId } from "../../../base/ids.ts";
import type { SnapshotSink, SnapshotSource } from "../../../env/transport.ts";
import { machineName, machineOf, nameOf } from "../../world/world.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { type Parties, type Party, secondsOf } from "./parties.ts";

/** The calls of a source or of a machine's sinks. A transfer that waits for one of them has not stalled. */
class Calls {
  pending = 0;
  lastUs = 0;
}

interface Transfer {
  readonly sender: Party;
  readonly to: number;
  /** Equal snapshots between the same machines cannot be told apart, so each gets credit for the others' results. */
  readonly key: number;
  readonly startUs: number;
  readonly calls: Calls;
  /** How far the file has been read from its start, and the checksum of that part. */
  readBytes: number;
  checksum: number;
  closes: number;
  isAccepted: boolean;
  isExcused: boolean;
  endUs: number | null;
}

interface OpenSink {
  readonly receiver: Party;
  readonly from: number;
  readonly key: number;
}

/** An abandoned transfer can still arrive for this long, and displace another member's. */
const STRAGGLER_US = 30_000_000;
/** The time that the data of an abandoned transfer needs to arrive, once nothing holds it. */
const SETTLED_US = 100_000;
/** A transport that has nothing to wait for may leave a transfer alone for this long. */
const IDLE_MAX_US = 500_000;

export class SnapshotChecker {
  readonly #parties: Parties;
  readonly #transfers: Transfer[] = [];
  readonly #running = new Set<Transfer>();
  readonly #sinks = new Set<OpenSink>();
  readonly #sinkCalls = new WeakMap<Party, Calls>();
  /** A sender waits for three election timeouts before it gives up on a silent peer. */
  readonly #silentMaxUs: number;

  constructor(parties: Parties) {
    this.#parties = parties;
    this.#silentMaxUs = parties.reconnectUs + 3 * parties.world.scenario.electionMs * 1000;
  }

  isStreaming(machine: number): boolean {
    return this.#running.values().some(({ sender, to }) => sender.number === machine || to === machine);
  }

  transfersBetween(from: number, to: number): number {
    return [...this.#running].filter((transfer) => transfer.sender.number === from && transfer.to === to).length;
  }

  async send(
    sender: Party,
    peer: MemberId,
    source: SnapshotSource,
    isDamaged: () => boolean,
    send: (source: SnapshotSource) => Promise<boolean>,
  ): Promise<boolean> {
    const parties = this.#parties;
    const { world } = parties;
    const transfer = this.#begin(sender, peer, source);
    const what = `${sender.name}'s snapshot for ${nameOf(peer)}`;
    world.count("snapshots sent");
    world.log(sender.name, () => `streams a snapshot of ${source.bytes} bytes to ${nameOf(peer)}`);
    const isTaken = await send(this.#observedSource(transfer, source, what)).catch((error: unknown) => {
      parties.fail(`${what} was not reported, but threw ${String(error)}`);
      return false;
    });
    this.#end(transfer);
    world.log(sender.name, () => `its snapshot for ${nameOf(peer)} was ${isTaken ? "accepted" : "not accepted"}`);
    world.count(isTaken ? "transport: snapshots accepted" : "transport: snapshots failed");
    if (transfer.closes !== 1) parties.fail(`${what} has ended, and its file was closed ${transfer.closes} times`);
    if (isTaken && !transfer.isAccepted) parties.fail(`${what} was reported as accepted, but it was not`);
    if (!isTaken && !isDamaged() && !this.#mayFail(transfer))
      parties.fail(`${what} failed, although there was no fault`);
    return isTaken;
  }

  async offered(
    receiver: Party,
    peer: MemberId,
    header: Uint8Array,
    bytes: number,
    open: () => Promise<SnapshotSink | null>,
  ): Promise<SnapshotSink | null> {
    const from = machineOf(peer);
    const key = fingerprintOf([from, receiver.number, header, bytes]);
    if (this.#transfersOf(key).length === 0)
      this.#parties.fail(`${receiver.name} was offered a snapshot that ${nameOf(peer)} never sent`);
    const opened: OpenSink = { receiver, from, key };
    const sink = await this.#atReceiver(opened, open);
    if (sink === null) {
      this.#excuse(key);
      return null;
    }
    this.#sinks.add(opened);
    return this.#observedSink(opened, sink, bytes);
  }

  exited(machine: number): void {
    for (const transfer of this.#running) if (transfer.sender.number === machine) this.#end(transfer);
    for (const sink of this.#sinks) if (sink.receiver.number === machine) this.#sinks.delete(sink);
  }

  stopped(party: Party): void {
    if (this.#sinks.values().some(({ receiver }) => receiver === party))
      this.#parties.fail(`${party.name} has closed its transport, but has not discarded a partial snapshot`);
  }

  poll(): void {
    for (const transfer of this.#running) this.#checkProgress(transfer);
    for (const sink of this.#sinks) this.#checkNeeded(sink);
  }

  #begin(sender: Party, peer: MemberId, { header, bytes }: SnapshotSource): Transfer {
    const to = machineOf(peer);
    const transfer: Transfer = {
      sender,
      to,
      key: fingerprintOf([sender.number, to, header, bytes]),
      startUs: this.#parties.nowUs,
      calls: new Calls(),
      readBytes: 0,
      checksum: 0,
      closes: 0,
      isAccepted: false,
      isExcused: !sender.isConnectedTo(peer),
      endUs: null,
    };
    this.#transfers.push(transfer);
    this.#running.add(transfer);
    return transfer;
  }

  #end(transfer: Transfer): void {
    transfer.endUs = this.#parties.nowUs;
    this.#running.delete(transfer);
  }

  #mayFail({ sender, to, startUs, isExcused }: Transfer): boolean {
    const parties = this.#parties;
    if (isExcused || parties.steadySinceUs(sender, to) - parties.reconnectUs > startUs - SETTLED_US) return true;
    const isRival = (other: Transfer): boolean =>
      other.to === to && other.sender.number !== sender.number && (other.endUs ?? startUs) > startUs - STRAGGLER_US;
    return this.#transfers.some(isRival);
  }

  #observedSource(transfer: Transfer, source: SnapshotSource, what: string): SnapshotSource {
    return {
      header: source.header,
      bytes: source.bytes,
      read: async (offset, length) => {
        if (transfer.closes > 0) this.#parties.fail(`${what} was read after its file was closed`);
        const bytes = await this.#call(transfer.calls, () => source.read(offset, length)).catch((error: unknown) => {
          transfer.isExcused = true;
          throw error;
        });
        transfer.isExcused ||= bytes.length < Math.min(length, source.bytes - offset);
        if (offset !== transfer.readBytes) return bytes;
        transfer.readBytes += bytes.length;
        transfer.checksum = crc32c(bytes, transfer.checksum);
        return bytes;
      },
      close: () => {
        transfer.closes++;
        return this.#call(transfer.calls, () => source.close());
      },
    };
  }

  #observedSink(opened: OpenSink, sink: SnapshotSink, announcedBytes: number): SnapshotSink {
    const parties = this.#parties;
    const what = `${opened.receiver.name}'s snapshot from ${machineName(opened.from)}`;
    let [written, checksum, isBusy] = [0, 0, false];
    const call = async <Result>(name: string, action: () => Promise<Result>): Promise<Result> => {
      if (isBusy || !this.#sinks.has(opened)) parties.fail(`${what} got \`${name}\` during a call or after its end`);
      if (name !== "write") this.#sinks.delete(opened);
      isBusy = true;
      return this.#atReceiver(opened, action).finally(() => {
        isBusy = false;
      });
    };
    return {
      write: (bytes) => {
        written += bytes.length;
        checksum = crc32c(bytes, checksum);
        return call("write", () => sink.write(bytes));
      },
      finish: async () => {
        const isSame = (sent: Transfer): boolean => sent.readBytes === written && sent.checksum === checksum;
        if (written !== announcedBytes || !this.#transfersOf(opened.key).some(isSame))
          parties.fail(`${what} was finished with ${written} bytes that are not the ${announcedBytes} of the file`);
        const isTaken = await call("finish", () => sink.finish());
        if (isTaken) for (const transfer of this.#transfersOf(opened.key)) transfer.isAccepted = true;
        else this.#excuse(opened.key);
        return isTaken;
      },
      discard: () => {
        parties.world.count("snapshots broken");
        return call("discard", () => sink.discard());
      },
    };
  }

  #checkProgress({ sender, to, startUs, calls }: Transfer): void {
    const parties = this.#parties;
    const receiver = parties.all[to] ?? null;
    const theirs = receiver === null ? new Calls() : this.#callsOf(receiver);
    if (calls.pending > 0) return;
    const sockets = [...sender.host.sockets].filter((socket) => socket.to === to && socket.carriesSnapshot);
    const heardUs = Math.max(startUs, calls.lastUs, sender.runningSinceUs, ...sockets.map((s) => s.receivedAtUs));
    // Either the peer has been silent all the time, or the connection works and neither side is doing anything.
    const isStuck =
      theirs.pending === 0 &&
      sockets.length > 0 &&
      sockets.every(({ isIntact }) => isIntact) &&
      parties.tcp.isIdle(sender.number, to);
    const stuckUs = Math.max(
      startUs,
      calls.lastUs,
      theirs.lastUs,
      sender.runningSinceUs,
      receiver?.runningSinceUs ?? Infinity,
    );
    const isOverdue = isStuck && stuckUs + IDLE_MAX_US < parties.nowUs;
    if (!isOverdue && heardUs + this.#silentMaxUs > parties.nowUs) return;
    const sinceUs = isOverdue ? stuckUs : heardUs;
    const time = secondsOf(parties.nowUs - sinceUs);
    parties.fail(`${sender.name}'s snapshot for ${machineName(to)} has neither advanced nor ended for ${time}`);
  }

  /** A receiver cannot know that the sender has given up while their connection is half-open. */
  #checkNeeded({ receiver, from, key }: OpenSink): void {
    const { nowUs } = this.#parties;
    const { pending, lastUs } = this.#callsOf(receiver);
    if (pending > 0 || Math.max(lastUs, receiver.runningSinceUs) + SETTLED_US > nowUs) return;
    if (this.#transfersOf(key).some(({ endUs }) => endUs === null)) return;
    if (receiver.host.sockets.values().some(({ to, peer }) => to === from && peer?.carriesSnapshot && !peer.isOpen))
      return;
    this.#parties.fail(`${receiver.name} keeps a partial snapshot from ${machineName(from)}, whose transfer has ended`);
  }

  #atReceiver<Result>({ receiver, key }: OpenSink, action: () => Promise<Result>): Promise<Result> {
    return this.#call(this.#callsOf(receiver), action).catch((error: unknown) => {
      this.#excuse(key);
      throw error;
    });
  }

  async #call<Result>(calls: Calls, action: () => Promise<Result>): Promise<Result> {
    calls.pending++;
    try {
      return await action();
    } finally {
      calls.pending--;
      calls.lastUs = this.#parties.nowUs;
    }
  }

  #callsOf(receiver: Party): Calls {
    const calls = this.#sinkCalls.get(receiver) ?? new Calls();
    this.#sinkCalls.set(receiver, calls);
    return calls;
  }

  #excuse(key: number): void {
    for (const transfer of this.#transfersOf(key)) transfer.isExcused = true;
  }

  #transfersOf(key: number): Transfer[] {
    return this.#transfers.filter((transfer) => transfer.key === key);
  }
}
