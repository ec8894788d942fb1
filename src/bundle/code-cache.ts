/** Writes V8's code cache for a bundle. */
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { type Entries, SHARED } from "./harness.ts";
import { bundleFile, CHECKSUM_BYTES, cacheFile, checksumOf, runCompiled } from "./run.ts";

/** Compiles `bundle` for this Node release and its V8 flags. Throws if it cannot write. */
export function writeCodeCache(bundle: string): void {
  const source = readFileSync(bundle);
  // V8 normally compiles a function at its first call, and caches only what it has compiled. The flag is restored
  // before serializing, because a cache is valid only for the flags at that moment.
  const isHarness = bundle === bundleFile("faultline");
  if (!isHarness) setFlagsFromString("--no-lazy");
  const script = new Script(source.toString("latin1"), { filename: bundle });
  setFlagsFromString("--lazy");
  // faultline calls few of its bundle's functions, so that cache has only those that run while the harness is loaded.
  if (isHarness) (runCompiled(script.runInThisContext(), SHARED) as Entries).library();
  const cachedData = script.createCachedData();
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(checksumOf(source, cachedData));
  replaceFile(cacheFile(bundle), Buffer.concat([checksum, cachedData]));
}

/** Writes atomically, because a program may start at any moment. */
export function replaceFile(path: string, data: string | Uint8Array): void {
  const temporary = `${path}.${process.pid}.tmp`;
  writeFileSync(temporary, data, { mode: 0o644 });
  renameSync(temporary, path);
}
