/** Keeps the loads of a pair in step. */

/** A reusable barrier. A party that has left holds up no other, so one failed load cannot make the other hang. */
export class Barrier {
  #parties: number;
  readonly #waiting: (() => void)[] = [];

  constructor(parties: number) {
    this.#parties = parties;
  }

  /** Resolves once every remaining party has arrived. */
  arrive(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#releaseIfComplete();
    });
  }

  leave(): void {
    this.#parties--;
    this.#releaseIfComplete();
  }

  #releaseIfComplete(): void {
    if (this.#waiting.length < this.#parties) return;
    for (const release of this.#waiting.splice(0)) release();
  }
}
