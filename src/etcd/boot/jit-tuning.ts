/** Tunes when V8 optimizes a function. */
import { setFlagsFromString } from "node:v8";

/** The bytes of bytecode that a function executes between two decisions of the optimizer: four times V8's default. */
const INTERRUPT_BUDGET = 270_000;
/** Later versions count invocations instead, and reject the flag. */
const HAS_INTERRUPT_BUDGET: boolean = process.versions.v8.startsWith("11.3.");

/**
 * Call before serving. Node 20 has no tier between its baseline compiler and TurboFan. At a moderate rate it spends a
 * third of a member's CPU time in the first seconds on optimizing functions that are only lukewarm. Under heavy load
 * the hot ones use up the larger budget within milliseconds.
 */
export function optimizeOnlyHotCode(): void {
  if (HAS_INTERRUPT_BUDGET) setFlagsFromString(`--interrupt-budget=${INTERRUPT_BUDGET}`);
}
