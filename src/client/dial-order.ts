/**
 * The order in which a client dials the IP addresses of one name, such as that of a headless Service. A frozen member
 * still accepts connections, so the resolver's order would lead to it again and again.
 */

/** Far more than the addresses of any cluster. */
const REMEMBERED_MAX = 64;

/** Prefers the addresses that have not been tried, and then the one whose attempt or failure is longest ago. */
export class DialOrder {
  /** The most recently demoted address is last. */
  #demoted: readonly string[] = [];

  order(ips: readonly string[]): readonly string[] {
    return ips.toSorted((one, other) => this.#demoted.indexOf(one) - this.#demoted.indexOf(other));
  }

  /** Puts the address behind all others. */
  demote(ip: string): void {
    this.#demoted = [...this.#demoted.filter((other) => other !== ip), ip].slice(-REMEMBERED_MAX);
  }
}
