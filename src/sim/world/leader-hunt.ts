/**
 * Injects a fault into every new leader, either before any entry of its term is acknowledged or after the first few
 * acknowledgements. With probability 1/2, each fault lasts until the next leader is hit, so that old leaders return
 * with unreplicated entries (Raft paper, section 5.4.2, figure 8).
 */
import type { Prng } from "../../base/prng.ts";
import type { Message } from "../../etcd/model.ts";
import type { Network } from "./network.ts";
import { machineOf, type World } from "./world.ts";

export type Undo = () => void;

export class LeaderHunt {
  readonly #world: World;
  readonly #rng: Prng;
  readonly #strike: (machine: number) => Undo;
  readonly #stopListening: () => void;
  readonly #releasesPrevious: boolean;
  readonly #struck = new Set<Undo>();
  #term = 0;
  #acknowledgements = 0;
  /** Number of successful append responses that the current leader receives before the fault is injected. */
  #allowed = 0;
  #isDue = false;
  #over = false;

  /** `strike` injects a fault into a machine and returns the function that undoes it. */
  constructor(world: World, network: Network, rng: Prng, strike: (machine: number) => Undo) {
    this.#world = world;
    this.#rng = rng;
    this.#strike = strike;
    this.#releasesPrevious = rng.float() < 0.5;
    this.#stopListening = network.listen({
      sent: (message) => this.#sent(message),
      arrived: (message) => this.#arrived(message),
    });
  }

  end(): void {
    this.#over = true;
    this.#stopListening();
    this.#release();
  }

  #sent({ kind, term, from }: Message): void {
    if (kind !== "append" || term <= this.#term) return;
    this.#term = term;
    this.#acknowledgements = 0;
    this.#allowed = this.#rng.pick([0, 0, 1, 2, 3, 10]);
    this.#isDue = true;
    if (this.#allowed === 0) this.#hit(machineOf(from));
  }

  #arrived(message: Message): void {
    if (message.kind !== "append-response" || message.rejected !== null || message.term !== this.#term) return;
    this.#acknowledgements++;
    if (this.#acknowledgements >= this.#allowed) this.#hit(machineOf(message.to));
  }

  #hit(machine: number): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    const { electionMs } = this.#world.scenario;
    // Inject the fault after the leader's current step. The messages it just sent are still in flight and get cut off.
    this.#world.scheduler.after(0, () => {
      if (this.#over) return;
      if (this.#releasesPrevious) this.#release();
      const undo = this.#strike(machine);
      this.#struck.add(undo);
      if (this.#releasesPrevious) return;
      this.#world.scheduler.after((0.5 + 2 * this.#rng.float()) * electionMs * 1000, () => {
        if (this.#struck.delete(undo)) undo();
      });
    });
  }

  #release(): void {
    for (const undo of this.#struck) undo();
    this.#struck.clear();
  }
}
