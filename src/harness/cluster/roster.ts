/**
 * Who belongs to a launched cluster just now. Every member that a run may ever have has its name, ports and proxies from the launch on;
 * the spares among them join later, if a fault adds them.
 */
export class Seats<Place extends { readonly name: string }> {
  /** Those that start at the launch. */
  readonly founders: readonly Place[];
  readonly spares: readonly Place[];
  readonly #empty: Set<string>;

  /** The last `spares` of `all` are the spares. */
  constructor(all: readonly Place[], spares = 0) {
    this.founders = all.slice(0, all.length - spares);
    this.spares = all.slice(all.length - spares);
    this.#empty = new Set(this.spares.map(({ name }) => name));
  }

  isTaken(member: string): boolean {
    return !this.#empty.has(member);
  }

  take(member: string): void {
    this.#empty.delete(member);
  }

  /** Throws for a founder: clients and checks count on those. */
  vacate(member: string): void {
    if (!this.spares.some(({ name }) => name === member)) throw new Error(`${member} is no spare`);
    this.#empty.add(member);
  }
}
