/** Tunes V8's garbage collector for short pauses. */
import { setFlagsFromString } from "node:v8";

/**
 * Call before serving. A scavenge pauses the program while it copies the surviving young objects, and written data
 * survives for a while: 20 ms or more at V8's default limit of 16 MiB.
 * So the young generation keeps its size after module loading, about 4 MiB. Pauses then last about 7 ms at most, and
 * are more frequent but take the same total time.
 * Parallel scavenging is disabled, because on a busy machine a helper thread may wait long for a core. V8 14 (Node 26)
 * may still hand a whole scavenge to one helper thread and wait for it, and has no flag to prevent that.
 */
export function keepCollectionsShort(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
  setFlagsFromString("--no-parallel-scavenge");
}
