/** Tunes V8's optimizing compilers, which take a large part of a member's CPU in its first minutes. */
import { setFlagsFromString } from "node:v8";

/** Ten times V8's default. A saturated member still gets there within seconds. */
const CALLS_BEFORE_TURBOFAN = 30_000;

/**
 * Leaves moderately used functions in the code of Maglev, V8's quick compiler, because TurboFan would spend more CPU on
 * them than it saves. Does nothing on a Node without Maglev, such as Node 20.
 *
 * On Node's command line, the flag would invalidate the code cache. Here the bundle is already loaded.
 */
export function optimizeOnlyHotCode(): void {
  const build: Readonly<Record<string, unknown>> = process.config.variables;
  if (build["v8_enable_maglev"] === 1) setFlagsFromString(`--invocation-count-for-turbofan=${CALLS_BEFORE_TURBOFAN}`);
}
