/** Faults that a caller injects and heals when it chooses, instead of on a plan's schedule. */
import type { FaultController } from "../../faults/controller.ts";
import type { FaultResult } from "../../faults/injection.ts";
import type { PlannedFault } from "../../model/plan.ts";
import { RunError } from "../error.ts";

/** A fault that stays active until it is healed. */
export interface InjectedFault {
  readonly members: readonly string[];
  readonly description: string;
  /** Undoes the fault. Later calls return the same result. */
  heal(): Promise<FaultResult>;
}

export class FaultsOnDemand {
  readonly #controller: FaultController;
  readonly #interrupted: AbortSignal;
  readonly #active = new Set<Promise<InjectedFault>>();
  #isClosed = false;

  /** After `interrupted` aborts, faults are healed without being verified. */
  constructor(controller: FaultController, interrupted: AbortSignal) {
    this.#controller = controller;
    this.#interrupted = interrupted;
  }

  /** Injects one fault, which `close` heals at the latest. Rejects with `RunError` if it cannot be injected. */
  async inject(planned: PlannedFault): Promise<InjectedFault> {
    if (this.#isClosed) throw new RunError("the cluster has been stopped", "usage");
    const forget = (): boolean => this.#active.delete(injecting);
    const injecting: Promise<InjectedFault> = this.#inject(planned, forget);
    this.#active.add(injecting);
    return await injecting;
  }

  /** Heals all faults. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled([...this.#active].map(async (fault) => await (await fault).heal()));
  }

  async #inject(planned: PlannedFault, forget: () => void): Promise<InjectedFault> {
    const injection = await this.#controller.begin(planned, this.#interrupted);
    let healed: Promise<FaultResult> | null = null;
    const heal = (): Promise<FaultResult> => {
      healed ??= injection.end(AbortSignal.abort()).finally(forget);
      return healed;
    };
    const { active } = injection;
    if (active !== null) return { members: active.members, description: active.description, heal };
    throw new RunError(`fault ${planned.fault.kind}: ${(await heal()).unverified?.reason}`, "environment");
  }
}
