/** What the dispatcher knows of a command that executes itself again (private-network.ts, which it loads lazily). */

/** Tells the inner process which network namespace the outer one is in. */
export const OUTER_NETWORK_VARIABLE = "FAULTLINE_OUTER_NETWORK";

/** Ends the outer command. The inner one has published the result. */
export class HandedOver extends Error {
  override readonly name = "HandedOver";
  readonly exitCode: number;

  constructor(exitCode: number) {
    super("the command ran in another process");
    this.exitCode = exitCode;
  }
}
