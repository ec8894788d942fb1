/** What `faultline sim` asks of a simulator, whether that runs on a thread or is another build's process. */
import type { Edit } from "../../sim/edit.ts";
import type { SeedResult } from "../../sim/model.ts";

export interface SimWork {
  readonly mutant: string | null;
}

export interface SeedTask extends SimWork {
  readonly seed: number;
  /** As `--shrink` prints it. Null for the seed's whole schedule. */
  readonly schedule: string | null;
}

export interface OneSeed {
  readonly result: SeedResult;
  /** Empty unless it was asked for. */
  readonly trace: string;
}

export interface ShrunkSeed {
  readonly schedule: string;
  readonly runs: number;
  readonly result: SeedResult;
}

export type ThreadRequest = SimWork & { readonly seed: number } & (
    | { readonly kind: "simulate"; readonly edit: Edit; readonly isTraced: boolean }
    | { readonly kind: "shrink" }
  );

/** The response to each kind of request. A seed that does not fail cannot be shrunk. */
export interface ThreadResults {
  readonly simulate: OneSeed;
  readonly shrink: ShrunkSeed | null;
}

export type ThreadMessage = { readonly progress: string } | { readonly done: ThreadResults[keyof ThreadResults] };

/** Seeds have no result, because the simulator has refused them, crashed or hung. The message names them. */
export class NoResult extends Error {
  override readonly name = "NoResult";
}
