/** Passwords as etcd keeps them: bcrypt hashes (Provos and Mazières, 1999), which are slow to make and to compare by design. */
import { compare, hash } from "bcrypt";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Cancellable } from "../model.ts";

/** bcrypt reads no more, so longer passwords would collide. */
const PASSWORD_MAX_BYTES = 72;
/** Older releases of Go etcd accepted longer passwords, so a login may bring one. The limit bounds the queue's memory. */
const LOGIN_PASSWORD_MAX_BYTES = 16 * 1024;
const QUEUE_MAX = 1_000;

/** Runs one bcrypt job at a time: the jobs share Node's thread pool with the log's syncs. */
export class Passwords {
  readonly #cost: number;
  /** In order of arrival, without the running job. */
  readonly #queue = new Set<() => void>();
  #isRunning = false;

  /** `cost`: 2 to that many rounds. */
  constructor(cost: number) {
    this.#cost = cost;
  }

  async hash(password: string, call: Cancellable): Promise<string | EtcdError> {
    if (Buffer.byteLength(password) > PASSWORD_MAX_BYTES) return ETCD_ERRORS.passwordTooLong;
    return this.#run(call, () => hash(password, this.#cost));
  }

  /** Whether it is the password that was hashed. */
  async matches(password: string, hashed: Uint8Array, call: Cancellable): Promise<boolean | EtcdError> {
    if (Buffer.byteLength(password) > LOGIN_PASSWORD_MAX_BYTES) return false;
    // Go ignores the minor version, such as the $2y$ of htpasswd and PHP. $2b$ names the algorithm that it runs for all of them.
    const text = Buffer.from(hashed)
      .toString("latin1")
      .replace(/^\$2[a-z]\$/, "$2b$");
    return this.#run(call, () => compare(password, text));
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

  /** False if the call was cancelled first. */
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
