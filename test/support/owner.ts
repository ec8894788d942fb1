/** Ownership of test resources, so that every process, port and folder is cleaned up. */

/** Registers cleanup callbacks to run when the owner finishes. A test context is an Owner, and so is `Cleanups`. */
export interface Owner {
  after(cleanup: () => Promise<void>): void;
}

/** An Owner for resources that several tests share, or that are created outside any test. */
export class Cleanups implements Owner {
  readonly #callbacks: (() => Promise<void>)[] = [];

  after(cleanup: () => Promise<void>): void {
    this.#callbacks.push(cleanup);
  }

  /** Runs the callbacks in reverse order of registration. */
  async run(): Promise<void> {
    for (const cleanup of this.#callbacks.splice(0).reverse()) await cleanup();
  }
}
