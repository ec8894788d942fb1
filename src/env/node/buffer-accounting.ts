/** How V8 counts buffers. The setting applies to the whole process, so the library must not use this module. */
import { setFlagsFromString } from "node:v8";

/**
 * V8 14 counts every new buffer against the limit of the old generation, so it answers large, short-lived buffers, such
 * as those of lists, with major collections. With this flag, scavenges free them. Later versions of V8 work that way by
 * default, and print an error for the flag.
 *
 * Call it once the program's modules are loaded, because any change of a flag makes V8 reject its cached code.
 */
export function countBuffersApartFromHeap(): void {
  if (process.versions.v8.startsWith("14.")) setFlagsFromString("--external-memory-accounted-in-global-limit");
}
