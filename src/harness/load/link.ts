/** A self-reconnecting gRPC connection to one member. */
import type { Prng } from "../../base/prng.ts";
import { type Calls, LoggedInChannel, type Login } from "../../client/login.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import { GrpcConnection } from "../../grpc/connection.ts";
import type { Accountant } from "./account/accountant.ts";
import { AccountedChannel } from "./account/channel.ts";
import type { Canceller } from "./cancel/canceller.ts";
import { cancelling } from "./cancel/channel.ts";
import { recognizingMissingLeases } from "./missing-leases.ts";

const BACKOFF_FIRST_MS = 20;
const BACKOFF_MAX_MS = 1000;
/** A connection that is not ready after this long is closed and redialled. */
const DIAL_TIMEOUT_MS = 5000;

/** The channel for calls to one member. With a login, each call carries the auth token. */
export type Connection = Calls;

export interface LinkOptions {
  readonly network: StreamNetwork;
  readonly address: StreamAddress;
  /** Use https if `network` speaks TLS. Default: http. */
  readonly scheme?: "http" | "https";
  readonly clock: Clock;
  readonly prng: Prng;
  /** The credentials, if authentication is on. */
  readonly login?: Login | undefined;
  /** Accounts for every request on the connection. Absent for the operation mix, whose history does. */
  readonly accountant?: Accountant | undefined;
  /** Absent if no request is to be cancelled in flight. */
  readonly canceller?: Canceller | undefined;
  /** Carries the calls of each lasting connection in another way. It is closed with that connection. */
  readonly transport?: ((connection: Calls) => Calls) | undefined;
  /** Called each time a connection becomes ready. */
  readonly opened?: (connection: Connection) => void;
}

/**
 * A connection to one member that redials with backoff after a disconnect, without failover. Owns its socket and
 * timers.
 */
export class Link {
  readonly #options: LinkOptions;
  #dialled: GrpcConnection | null = null;
  #connection: Connection | null = null;
  #transport: Calls | null = null;
  #timer: Timer | null = null;
  #backoffMs = BACKOFF_FIRST_MS;
  /** Whether the first dial has succeeded or failed. */
  #hasDialled = false;
  #closed = false;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#dial();
  }

  /** The ready connection, or null if there is none. */
  get connection(): Connection | null {
    return this.#connection;
  }

  /** Like `connection`, for a request that is due now. If there is none, the request counts as failed. */
  connectionFor({ path }: { readonly path: string }, request: unknown = null): Connection | null {
    const { accountant, address } = this.#options;
    if (this.#connection === null && this.#hasDialled && !this.#closed)
      accountant?.notConnected(accountant.open(accountant.memberAt(address), path, request));
    return this.#connection;
  }

  /** Opens an extra connection to the member, usable at once. The caller must close it; it is never redialled. */
  openExtra(): Connection {
    return this.#wrap(this.#connect());
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    const open = this.#connection ?? this.#dialled;
    this.#connection = null;
    open?.close();
  }

  #connect(): GrpcConnection {
    const { network, address, scheme = "http", clock } = this.#options;
    return new GrpcConnection(network.connect(address), { clock, scheme });
  }

  #wrap(connection: Calls): Connection {
    const { login, clock, accountant, canceller, address } = this.#options;
    const loggedIn = login === undefined ? connection : new LoggedInChannel(connection, login, clock);
    const channel = cancelling(recognizingMissingLeases(loggedIn), canceller);
    return accountant === undefined ? channel : new AccountedChannel(channel, accountant, address);
  }

  #dial(): void {
    const connection = this.#connect();
    this.#dialled = connection;
    this.#timer = this.#options.clock.after(DIAL_TIMEOUT_MS, () => connection.close());
    connection.onClosed(() => this.#broken());
    // A proxy accepts connections even if the server is gone. "Ready" means that the server itself has responded.
    connection.onReady(() => {
      if (this.#closed || this.#dialled !== connection) return;
      this.#timer?.cancel();
      this.#backoffMs = BACKOFF_FIRST_MS;
      this.#hasDialled = true;
      this.#transport = this.#options.transport?.(connection) ?? null;
      this.#connection = this.#wrap(this.#transport ?? connection);
      this.#options.opened?.(this.#connection);
    });
  }

  #broken(): void {
    this.#hasDialled = true;
    this.#connection = null;
    this.#dialled = null;
    this.#transport?.close();
    this.#transport = null;
    this.#timer?.cancel();
    if (this.#closed) return;
    const delayMs = this.#backoffMs * (0.5 + this.#options.prng.float() / 2);
    this.#backoffMs = Math.min(BACKOFF_MAX_MS, this.#backoffMs * 2);
    this.#timer = this.#options.clock.after(delayMs, () => this.#dial());
  }
}
