/**
 * Hashes and verifies passwords with bcrypt, as etcd does. bcrypt is slow by design, so jobs wait in a bounded queue.
 */
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Cancellable } from "../model.ts";

/** Maximum length of a new password. bcrypt ignores further bytes, so longer passwords would collide. */
const PASSWORD_MAX_BYTES = 72;
/**
 * Maximum password length at login, which bounds the queue's memory. It is higher because older Go etcd releases
 * accepted passwords above 72 bytes.
 */
const LOGIN_PASSWORD_MAX_BYTES = 16 * 1024;
const QUEUE_MAX = 1_000;

/** Imported on demand, because a member without users never needs the native addon. */
const bcrypt = () => import("bcrypt");

/** Runs one bcrypt job at a time, because the jobs share Node's thread pool with the WAL's fsyncs. */
export class Passwords {
  readonly #cost: number;
  /** Waiting jobs in arrival order, excluding the running job. */
  readonly #queue = new Set<() => void>();
  #isRunning = false;

  /** `cost` is bcrypt's work factor: 2^cost rounds. */
  constructor(cost: number) {
    this.#cost = cost;
  }

  async hash(password: string, call: Cancellable): Promise<string | EtcdError> {
    if (Buffer.byteLength(password) > PASSWORD_MAX_BYTES) return ETCD_ERRORS.passwordTooLong;
    return this.#run(call, async () => (await bcrypt()).hash(password, this.#cost));
  }

  /** Whether `password` matches the hash. Resolves with an error if the queue is full or the call is cancelled. */
  async matches(password: string, hashed: Uint8Array, call: Cancellable): Promise<boolean | EtcdError> {
    if (Buffer.byteLength(password) > LOGIN_PASSWORD_MAX_BYTES) return false;
    // Go's bcrypt ignores a hash's minor version, such as the $2y$ of htpasswd and PHP, and always runs the $2b$
    // algorithm.
    const text = Buffer.from(hashed)
      .toString("latin1")
      .replace(/^\$2[a-z]\$/, "$2b$");
    return this.#run(call, async () => (await bcrypt()).compare(password, text));
  }

  /** A job whose call is cancelled while it waits leaves the queue at once, and never runs. */
  async #run<Result>(call: Cancellable, work: () => Promise<Result>): Promise<Result | EtcdError> {
    if (call.cancelled) return ETCD_ERRORS.requestCanceled;
    if (this.#isRunning) {
      if (this.#queue.size >= QUEUE_MAX) return ETCD_ERRORS.tooManyRequests;
      if (!(await this.#turn(call))) return ETCD_ERRORS.requestCanceled;
    }
    this.#isRunning = true;
    try {
      return await work();
    } finally {
      const [next] = this.#queue;
      if (next === undefined) this.#isRunning = false;
      else next();
    }
  }

  /** Waits in the queue. Resolves with false if the call is cancelled first. */
  #turn(call: Cancellable): Promise<boolean> {
    return new Promise((resolve) => {
      const leave = (isTurn: boolean): void => {
        this.#queue.delete(start);
        forget();
        resolve(isTurn);
      };
      const start = (): void => leave(true);
      this.#queue.add(start);
      const forget = call.whenCancelled(() => leave(false));
    });
  }
}
