/**
 * Lets the addresses of a name race as in RFC 8305: an attempt stays open while the next one starts, and the first to
 * connect wins. Node's own `autoSelectFamily` abandons an attempt when it starts the next, so it never reaches a
 * distant address unless that is the last.
 */
import dns from "node:dns";
import { isIPv6, type Socket } from "node:net";
import { withMessage } from "../../base/error-message.ts";
import type { AddressChoice } from "../streams.ts";

/** How long the open attempts have to themselves before the next one starts. */
const ATTEMPT_DELAY_MS = 250;
/** Longer than a round trip to anywhere on earth. An address that is a last resort waits this long instead. */
const ROUND_TRIP_MAX_MS = 1_000;

/** Unless it cancels the race, the owner gets one call of `won` or `lost`. */
interface RaceOwner {
  open(ip: string): Socket;
  /** Called during the socket's `connect` event, also for TLS. From then on, the owner handles the socket's errors. */
  won(socket: Socket): void;
  lost(error: Error): void;
}

export class AddressRace {
  readonly #owner: RaceOwner;
  readonly #choice: AddressChoice | undefined;
  #untried: string[] = [];
  /** The open attempts, oldest first. */
  #attempts: Socket[] = [];
  readonly #errors: Error[] = [];
  #timer: NodeJS.Timeout | undefined;
  #isOver = false;

  constructor(name: string, owner: RaceOwner, choice?: AddressChoice) {
    this.#owner = owner;
    this.#choice = choice;
    // The same lookup as that of `net.connect`.
    const hints = process.platform === "win32" ? 0 : dns.ADDRCONFIG;
    dns.lookup(name || "localhost", { all: true, hints }, (error, found) => {
      if (this.#isOver) return;
      if (error !== null) return this.#lose(error);
      const ips = [...new Set(found.map(({ address }) => address))];
      this.#untried = alternateFamilies(choice?.order(ips) ?? ips);
      this.#attemptNext();
    });
  }

  /** Closes the open attempts. A winner stays open. */
  cancel(): void {
    this.#isOver = true;
    clearTimeout(this.#timer);
    for (const socket of this.#attempts.splice(0)) socket.destroy();
  }

  #attemptNext(): void {
    clearTimeout(this.#timer);
    const ip = this.#untried.shift();
    if (ip === undefined) {
      if (this.#attempts.length === 0) this.#lose(combined(this.#errors));
      return;
    }
    this.#choice?.attempted(ip);
    try {
      this.#attempt(ip);
    } catch (error) {
      // Node throws for a bad port or TLS option, and the caller of the constructor has already returned.
      this.#lose(error as Error);
      return;
    }
    if (this.#untried.length === 0) return;
    this.#timer = setTimeout(() => this.#attemptNext(), this.#isNextLastResort ? ROUND_TRIP_MAX_MS : ATTEMPT_DELAY_MS);
  }

  get #isNextLastResort(): boolean {
    const [next] = this.#untried;
    return next !== undefined && this.#choice?.isLastResort(next) === true;
  }

  #attempt(ip: string): void {
    const socket = this.#owner.open(ip);
    this.#attempts.push(socket);
    const fail = (error: Error): void => {
      if (this.#isOver) return;
      this.#attempts = this.#attempts.filter((other) => other !== socket);
      this.#errors.push(error);
      if (this.#attempts.length === 0 || !this.#isNextLastResort) this.#attemptNext();
    };
    socket.on("error", fail).once("connect", () => {
      this.#choice?.connected(ip, socket !== this.#attempts[0]);
      this.#attempts = this.#attempts.filter((other) => other !== socket);
      this.cancel();
      this.#owner.won(socket.off("error", fail));
    });
  }

  #lose(error: Error): void {
    this.cancel();
    this.#owner.lost(error);
  }
}

/** Alternates between IPv4 and IPv6 from the first address on, since a whole family may be unreachable. */
function alternateFamilies(ips: readonly string[]): string[] {
  const same = ips.filter((ip) => isIPv6(ip) === isIPv6(ips[0] as string));
  const other = ips.filter((ip) => !same.includes(ip));
  return ips.flatMap((_, at) => [same[at], other[at]]).filter((ip) => ip !== undefined);
}

/** One error for the failures of all attempts. Like Node's, it has the `code` of the first. */
function combined(errors: readonly NodeJS.ErrnoException[]): Error {
  const [first = new Error("the name has no address")] = errors;
  return errors.length > 1 ? withMessage(Object.assign(new AggregateError(errors), { code: errors[0]?.code })) : first;
}
