/**
 * Peer traffic other than Raft messages: chunked snapshots, and requests with responses. A chunk waits a limited time
 * for a blocked link, and a connection may break between any two chunks or after the last.
 */
import type { MemberId } from "../../base/ids.ts";
import type { ClusterTransportHandler, SnapshotSink, SnapshotSource } from "../../env/transport.ts";
import type { Message } from "../../etcd/model.ts";
import { isDiskError } from "./disk.ts";
import { machineName, memberId, type World } from "./world.ts";

/** One incarnation of a process, as the network sees it. */
export interface NetworkProcess {
  readonly alive: boolean;
  readonly paused: boolean;
  /** When its last pause ended, or 0. */
  readonly resumedAtUs: number;
  /** Called when the process exits. */
  readonly onEnd: Set<() => void>;
  handler: ClusterTransportHandler<Message> | null;
  /** The peers and URLs that the member has configured; null until it has called `setPeers`. */
  peers: ReadonlyMap<MemberId, readonly string[]> | null;
  /** The members that have contacted this process. It can reply to them even if they are not in `peers`. */
  readonly heardOf: Set<MemberId>;
  /** Removed members, whose messages it rejects. */
  removed: ReadonlySet<MemberId>;
}

/** A machine's network endpoint. Packets go to the process that is running when they arrive. */
export interface NetworkPort {
  readonly process: NetworkProcess | null;
  /** The machine's peer URLs. */
  readonly addresses: ReadonlySet<string>;
  /** Runs a step in `process`: immediately, after it resumes if it is paused, or never if it has died. */
  run(process: NetworkProcess, action: () => void): void;
}

/** The state of the network's links. */
export interface Links {
  isOpen(from: number, to: number): boolean;
  /** The latency of one chunk. */
  delayUs(): number;
  /** Randomly decides whether the connection breaks at this chunk. */
  breaks(): boolean;
}

interface End {
  readonly number: number;
  readonly port: NetworkPort;
  readonly process: NetworkProcess;
}

/** A stream is aborted after stalling this long. */
const STALLED_US = 5_000_000;
const RETRY_US = 100_000;

export class Streams {
  readonly #world: World;
  readonly #ports: readonly NetworkPort[];
  readonly #links: Links;
  /** The snapshots in flight. */
  readonly #streaming = new Set<{ readonly from: number; readonly to: number }>();

  constructor(world: World, ports: readonly NetworkPort[], links: Links) {
    this.#world = world;
    this.#ports = ports;
    this.#links = links;
  }

  isStreaming(machine: number): boolean {
    return [...this.#streaming].some(({ from, to }) => from === machine || to === machine);
  }

  /** Resolves to true if the sender learns that the receiver accepted the snapshot. Closes the source. */
  async sendSnapshot(from: number, to: number, source: SnapshotSource, pieces: number): Promise<boolean> {
    const sender = this.#end(from);
    if (sender === null) return false;
    this.#world.count("snapshots sent");
    this.#world.log(machineName(from), () => `streams a snapshot of ${source.bytes} bytes to ${machineName(to)}`);
    const streaming = { from, to };
    this.#streaming.add(streaming);
    const taken = await this.#stream(sender, to, source, Math.max(1, Math.ceil(source.bytes / pieces)));
    this.#streaming.delete(streaming);
    if (taken === null) this.#world.count("snapshots broken");
    this.#world.log(machineName(from), () => `its snapshot for ${machineName(to)} was ${outcomeText(taken)}`);
    await this.#inProcess(sender, () => source.close());
    return taken === true;
  }

  /** Resolves to null if no response arrives in time. */
  request(from: number, to: number, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    const sender = this.#end(from);
    return new Promise((resolve) => {
      const end = (answer: Uint8Array | null): void => {
        if (sender !== null) sender.port.run(sender.process, () => resolve(answer));
      };
      this.#world.scheduler.after(timeoutMs * 1000, () => end(null));
      void this.#roundTrip(from, to, request).then((answer) => answer !== null && end(answer));
    });
  }

  async #roundTrip(from: number, to: number, request: Uint8Array): Promise<Uint8Array | null> {
    if (!(await this.#transmit(from, to))) return null;
    const receiver = this.#end(to);
    if (receiver === null) return null;
    const { handler } = receiver.process;
    const answer = await this.#inProcess(receiver, async () => handler?.request(memberId(from), request) ?? null);
    return answer !== null && (await this.#transmit(to, from)) ? answer : null;
  }

  /** Resolves to whether the snapshot was accepted, or to null if the transfer broke. */
  async #stream(sender: End, to: number, source: SnapshotSource, pieceBytes: number): Promise<boolean | null> {
    const from: MemberId = memberId(sender.number);
    if (!(await this.#transmit(sender.number, to))) return null;
    const receiver = this.#end(to);
    if (receiver === null) return null;
    const { handler } = receiver.process;
    const offered = this.#inProcess(receiver, async () => handler?.snapshot(from, source.header, source.bytes) ?? null);
    const sink = await this.#withTimeout(offered);
    if (sink === null) {
      // If the receiver accepts after the sender has timed out, discard the transfer.
      void offered.then((late) => late && this.#inProcess(receiver, () => late.discard()));
      return false;
    }
    let last: Promise<unknown> = Promise.resolve();
    /** Runs the sink's operations in order, even after an earlier one has timed out. */
    const atSink = <Result>(action: (sink: SnapshotSink) => Promise<Result>): Promise<Result | null> => {
      const done = last.then(() => this.#inProcess(receiver, () => action(sink)));
      last = done;
      return this.#withTimeout(done);
    };
    for (let offset = 0; offset < source.bytes; offset += pieceBytes) {
      const piece = await this.#inProcess(sender, () => source.read(offset, pieceBytes));
      const arrived = piece !== null && (await this.#transmit(sender.number, to));
      const written = arrived && (await atSink(async (each) => each.write(piece).then(() => true)));
      if (written !== true) {
        void atSink((each) => each.discard());
        return null;
      }
    }
    const taken = await atSink((each) => each.finish());
    return (await this.#transmit(to, sender.number)) ? taken : null;
  }

  /** Simulates one chunk in transit, and resolves to whether it arrived. */
  #transmit(from: number, to: number): Promise<boolean> {
    const { scheduler } = this.#world;
    const untilUs = scheduler.nowUs + STALLED_US;
    return new Promise((resolve) => {
      const arrive = (): void => {
        if (this.#links.breaks() || scheduler.nowUs > untilUs) resolve(false);
        else if (this.#links.isOpen(from, to)) resolve(true);
        else scheduler.after(RETRY_US, arrive);
      };
      scheduler.after(this.#links.delayUs(), arrive);
    });
  }

  /** Resolves to null if `work` stalls. */
  #withTimeout<Result>(work: Promise<Result | null>): Promise<Result | null> {
    return new Promise((resolve) => {
      const late = this.#world.scheduler.after(STALLED_US, () => resolve(null));
      void work.then((result) => {
        late.action = null;
        resolve(result);
      });
    });
  }

  /** Runs `work` in a process. Resolves to null if the process dies first or the work fails. */
  #inProcess<Result>({ port, process }: End, work: () => Promise<Result>): Promise<Result | null> {
    return new Promise((resolve) => {
      const gone = (): void => resolve(null);
      const ended = (result: Result | null): void => {
        process.onEnd.delete(gone);
        resolve(result);
      };
      if (!process.alive) {
        gone();
        return;
      }
      process.onEnd.add(gone);
      port.run(process, () => {
        void work().then(ended, (error: unknown) => {
          if (!isDiskError(error)) this.#world.attempt("a stream", () => rethrow(error));
          ended(null);
        });
      });
    });
  }

  #end(number: number): End | null {
    const port = this.#ports[number];
    const process = port?.process ?? null;
    return port === undefined || process === null ? null : { number, port, process };
  }
}

function rethrow(error: unknown): never {
  throw error;
}

function outcomeText(taken: boolean | null): string {
  if (taken === null) return "interrupted";
  return taken ? "accepted" : "rejected";
}
