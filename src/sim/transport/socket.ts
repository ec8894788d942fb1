/**
 * One end of a simulated TCP connection, which behaves like Node's socket. Bytes arrive in order or not at all, and an
 * end learns that the other is gone only from a FIN, a reset or its keepalive.
 */
import { Queue } from "../../base/queue.ts";
import type { ByteStream, StreamHandler } from "../../env/streams.ts";
import { machineName, type World } from "../world/world.ts";
import type { Direction, Paths } from "./paths.ts";

/** A process with sockets. */
export interface Host {
  readonly number: number;
  readonly ip: string;
  /** The sockets whose handlers have not yet been told that they are closed. */
  readonly sockets: Set<Socket>;
  /** Null while the process does not listen. */
  accept: ((stream: ByteStream) => void) | null;
  /** Runs a step in the process: immediately, after it resumes if it is paused, or never if it has died. */
  run(action: () => void): void;
}

/** What all sockets share. */
export interface Medium {
  readonly world: World;
  readonly paths: Paths;
  /** The sockets with segments in transit. */
  readonly sending: Set<Socket>;
  hasPower(machine: number): boolean;
  /** Called for each segment that a socket sends, so that the connection can be made to fail. */
  wrote(socket: Socket): void;
}

type Payload = Buffer | "FIN" | "RST";

/** The kernel's buffers, and then Node's high-water mark. Both are small, so that the simulated load fills them. */
const KERNEL_BYTES = 16 * 1024;
const HIGH_WATER_MARK_BYTES = 16 * 1024;
const LINGER_MS = 2_000;
/** The time after which TCP's keepalive gives up on a silent peer, with the server's settings. */
const KEEPALIVE_US = 25_000_000;
const RETRY_US = 1_000_000;

/**
 * It does not declare `copies`. gRPC would then lend it a buffer that all connections of the process share, and a
 * simulated crash could keep that buffer from the next seed.
 */
export class Socket implements ByteStream, Direction {
  readonly remote: string;
  readonly from: number;
  readonly to: number;
  readonly isDialled: boolean;
  /** Whether it was dialled for a snapshot. */
  carriesSnapshot = false;
  /** If set, it may change each write before that is sent. */
  tamper: ((bytes: Buffer) => void) | null = null;
  /** Whether only the kernel has it so far, because the process that listens was paused. */
  awaitsAccept = false;
  /** When bytes last arrived. */
  receivedAtUs = 0;
  readonly #medium: Medium;
  readonly #host: Host;
  /** Null until the connection is established. */
  #peer: Socket | null = null;
  #handler: StreamHandler | null = null;
  #early: Payload[] = [];
  #outbox = new Queue<{ payload: Payload; readonly dueUs: number }>();
  #inbox: Buffer[] = [];
  /** Bytes that were written, and that the other process has not read. */
  #unreadBytes = 0;
  /** Whether the first segment of the outbox has an event. */
  #isScheduled = false;
  #awaitsDrain = false;
  #isPaused = false;
  #isEnded = false;
  #isDead = false;
  /** Set once the kernel has closed the socket. The handler is told when it has read the inbox. */
  #closed: { readonly error: Error | null } | null = null;

  constructor(medium: Medium, host: Host, to: number, remote: string, isDialled: boolean) {
    this.#medium = medium;
    this.#host = host;
    this.from = host.number;
    this.to = to;
    this.remote = remote;
    this.isDialled = isDialled;
    host.sockets.add(this);
  }

  get peer(): Socket | null {
    return this.#peer;
  }

  get isClosed(): boolean {
    return this.#closed !== null;
  }

  /** Whether neither the process nor the kernel has begun to close it. */
  get isOpen(): boolean {
    return !this.#isEnded && this.#closed === null;
  }

  /** Whether the connection is established and open, and neither direction is a black hole. */
  get isIntact(): boolean {
    const peer = this.#peer;
    return peer !== null && this.isOpen && peer.isOpen && !this.#isDead && !peer.#isDead;
  }

  get queuedBytes(): number {
    return Math.max(0, this.#unreadBytes - KERNEL_BYTES);
  }

  handle(handler: StreamHandler): void {
    this.#handler = handler;
    if (this.#inbox.length > 0 || this.#closed !== null) this.#notifyLater();
  }

  write(bytes: Uint8Array): boolean {
    if (!this.isOpen) return true;
    this.#unreadBytes += bytes.length;
    for (const segment of this.#medium.paths.segmentsOf(bytes)) {
      this.tamper?.(segment);
      this.#send(segment);
      this.#medium.wrote(this);
    }
    this.#awaitsDrain ||= this.queuedBytes >= HIGH_WATER_MARK_BYTES;
    return !this.#awaitsDrain;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#inbox.length > 0) this.#notifyLater();
  }

  end(lingerMs: number = LINGER_MS): void {
    if (!this.isOpen) return;
    this.#finish();
    this.resume();
    this.#medium.world.scheduler.after(lingerMs * 1000, () => this.destroy());
  }

  destroy(): void {
    if (this.#closed !== null) return;
    this.#inbox = [];
    this.#finish();
    this.#close(null);
  }

  /** Joins a dialled socket with the one that the listener accepts. */
  establish(accepted: Socket): void {
    this.#peer = accepted;
    accepted.#peer = this;
    for (const payload of this.#early.splice(0)) this.#send(payload);
    this.#host.run(() => this.#handler?.connected?.());
  }

  /** Closes this end with a system error, and drops what it has not sent. The other end is not told. */
  fail(code: string): void {
    this.#dropOutbox();
    if (this.#closed !== null) return;
    this.#inbox = [];
    this.#close(Object.assign(new Error(code), { code }));
  }

  /** From now on, nothing that this end sends arrives. */
  blackHole(): void {
    if (this.#isDead) return;
    this.#isDead = true;
    this.#dropOutbox();
    this.#medium.world.count("transport: connections black-holed");
    this.#log("becomes a black hole");
  }

  /** Tries the segments again that a blocked link has held. */
  retransmit(afterUs: number): void {
    if (this.#isScheduled || this.#outbox.length === 0) return;
    this.#medium.world.count("transport: data held until a link reopened");
    this.#schedule(afterUs);
  }

  #finish(): void {
    if (!this.#isEnded) this.#send("FIN");
    this.#isEnded = true;
  }

  #close(error: Error | null): void {
    this.#closed = { error };
    if (error !== null) this.#log(`fails: ${error.message}`);
    this.#notifyLater();
    const peer = this.#peer;
    if (peer === null || peer.isClosed) return;
    this.#medium.world.scheduler.after(KEEPALIVE_US, () => {
      this.#dropOutbox();
      if (!peer.isClosed) this.#medium.world.count("transport: half-open connections ended by keepalive");
      peer.fail("ETIMEDOUT");
    });
  }

  #send(payload: Payload): void {
    if (this.#isDead) return;
    if (this.#peer === null) {
      this.#early.push(payload);
      return;
    }
    const { world, paths, sending } = this.#medium;
    this.#outbox.push({ payload, dueUs: world.scheduler.nowUs + paths.delayUs(this) });
    if (this.#outbox.length > 1) return;
    sending.add(this);
    if (!this.#isScheduled) this.#scheduleFirst();
  }

  /** The rate is applied to one segment at a time, so that a backlog leaves quickly once the faults end. */
  #scheduleFirst(): void {
    const { world, paths, sending } = this.#medium;
    const first = this.#outbox.first;
    if (first === undefined) {
      sending.delete(this);
      return;
    }
    const { sendUs } = paths.nextSegment(first.payload.length);
    this.#schedule(Math.max(first.dueUs - world.scheduler.nowUs, sendUs));
  }

  #schedule(afterUs: number): void {
    this.#isScheduled = true;
    this.#medium.world.scheduler.after(afterUs, this.#transmit);
  }

  readonly #transmit = (): void => {
    this.#isScheduled = false;
    const { paths } = this.#medium;
    if (this.#outbox.length === 0) return;
    const fate = paths.fateOf(this);
    if (fate === "dropped") this.blackHole();
    else if (fate === "rejected") this.fail("ECONNRESET");
    if (fate !== "passes") return;
    if (!this.#medium.hasPower(this.to)) {
      this.#schedule(RETRY_US);
      return;
    }
    const peer = this.#peer as Socket;
    const arrived = this.#takeDue();
    this.#scheduleFirst();
    peer.#receive(arrived);
  };

  /** Takes one segment at a limited rate, and otherwise all that are due. */
  #takeDue(): Payload[] {
    const { paths, world } = this.#medium;
    const due: Payload[] = [];
    for (let first = this.#outbox.first; first !== undefined; first = this.#outbox.first) {
      if (due.length > 0 && (paths.bytesPerSecond !== null || first.dueUs > world.scheduler.nowUs)) break;
      const { payload } = first;
      const { bytes } = paths.nextSegment(payload.length);
      if (typeof payload !== "string" && bytes < payload.length) {
        first.payload = payload.subarray(bytes);
        return [payload.subarray(0, bytes)];
      }
      this.#outbox.shift();
      due.push(payload);
    }
    return due;
  }

  #dropOutbox(): void {
    this.#outbox = new Queue();
    this.#medium.sending.delete(this);
  }

  #receive(arrived: readonly Payload[]): void {
    if (this.#closed !== null) {
      if (arrived.some((payload) => typeof payload !== "string") && this.#outbox.length === 0) this.#send("RST");
      return;
    }
    this.receivedAtUs = this.#medium.world.scheduler.nowUs;
    for (const payload of arrived) {
      this.#medium.world.mixDigest(payload.length);
      if (payload === "RST") this.fail("ECONNRESET");
      else if (payload !== "FIN") this.#inbox.push(payload);
      else {
        // Like Node, it closes its own direction too.
        this.#finish();
        this.#close(null);
      }
    }
    if (this.#closed === null) this.#host.run(this.#notify);
  }

  #notifyLater(): void {
    this.#medium.world.scheduler.after(0, () => this.#host.run(this.#notify));
  }

  /** Tells the handler all that is new. So it does no harm that a resumed process runs its callbacks in any order. */
  readonly #notify = (): void => {
    const handler = this.#handler;
    if (handler === null || !this.#host.sockets.has(this)) return;
    if (this.#inbox.length > 0) {
      if (this.#isPaused) return;
      const bytes = this.#inbox.length === 1 ? (this.#inbox[0] as Buffer) : Buffer.concat(this.#inbox);
      this.#inbox = [];
      (this.#peer as Socket).#wasRead(bytes.length);
      handler.data(bytes);
    }
    if (this.#awaitsDrain && this.queuedBytes === 0 && this.#closed === null) {
      this.#awaitsDrain = false;
      handler.drained?.();
    }
    if (this.#closed !== null && this.#host.sockets.delete(this)) handler.closed(this.#closed.error);
  };

  #wasRead(bytes: number): void {
    this.#unreadBytes -= bytes;
    if (this.#awaitsDrain && this.queuedBytes === 0) this.#notifyLater();
  }

  #log(what: string): void {
    const role = this.isDialled ? "to" : "from";
    this.#medium.world.log(machineName(this.from), () => `tcp: its connection ${role} ${this.remote} ${what}`);
  }
}
