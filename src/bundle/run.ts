/**
 * Runs a program from its bundle, with V8's code cache if there is a valid one (docs/internals/decisions.md,
 * "Startup"). This is on the path of every start, so it is a single module and imports nothing: importing a built-in as
 * an ES module would load all of its lazy parts.
 */
import type { Script } from "node:vm";

const fs = process.getBuiltinModule("node:fs");

/** The programs that are bundled. Except for faultline, each is a folder of src/ with an entry.ts. */
export const PROGRAMS = ["etcd", "etcdctl", "mutants", "toxiproxy", "faultline"] as const;
export type Program = (typeof PROGRAMS)[number];

/** A cache file starts with a CRC-32 of the bundle and of the rest of the file. */
export const CHECKSUM_BYTES = 4;
const WRITABLE_BY_GROUP = 0o020;
const WRITABLE_BY_ALL = 0o002;

/** The exports of compiled modules that a bundle uses in place of its own copies, by their paths in src. */
export type SharedModules = Readonly<Record<string, object>>;

/** What a bundle gets in place of the facilities of an ES module. */
interface Host {
  readonly shared: SharedModules;
  /** The `import.meta` of the bundled file at `path`, which is relative to this folder or, if given, to a package. */
  meta(path: string, packageName?: string): Pick<ImportMeta, "url" | "filename" | "dirname">;
  import(name: string): Promise<unknown>;
  /** The bundle stores the exports of its entry module here. */
  exports?: unknown;
}

export function bundleFile(program: Program): string {
  // The server's image contains all of this folder, and has no use for the harness.
  const folder = program === "faultline" ? import.meta.dirname.replace(/bundle$/, "commands") : import.meta.dirname;
  return `${folder}/${program}.bundle.js`;
}

/** V8 accepts a cache from another Node release with the same V8 version, but may crash on it. */
export function cacheFile(bundle: string): string {
  return `${bundle}.${process.version}-${process.platform}-${process.arch}.cache`;
}

/** V8 itself compares only the length of the source, and executes a damaged cache. */
export function checksumOf(source: Uint8Array, cachedData: Uint8Array): number {
  const { crc32 } = process.getBuiltinModule("node:zlib");
  return crc32(cachedData, crc32(source));
}

/** Returns the exports of the program's entry module. */
export function runBundle(program: Program, shared: SharedModules = {}): unknown {
  const file = bundleFile(program);
  // Node's own modules belong to the main context.
  const isMainContext = Object.getPrototypeOf(fs) === Object.prototype;
  if (isMainContext) return runCompiled(compileBundle(file).runInThisContext(), shared);
  // Jest and vitest's vm pools load a test's modules into a context of its own, with its own `Error` and `process.env`.
  // A script cannot be run there from within, so the bundle does without its cache.
  const url = process.getBuiltinModule("node:url").pathToFileURL(file);
  // biome-ignore lint/security/noGlobalEval: the code is this package's own.
  return runCompiled(globalThis.eval(`${fs.readFileSync(file, "latin1")}\n//# sourceURL=${url}`), shared);
}

/** Calls the function that a bundle's script evaluates to, and returns the exports of its entry module. */
export function runCompiled(start: (require: NodeJS.Require, host: Host) => void, shared: SharedModules): unknown {
  const { createRequire } = process.getBuiltinModule("node:module");
  const require = createRequire(import.meta.url);
  const host: Host = {
    shared,
    meta(path, packageName) {
      const { dirname, join } = process.getBuiltinModule("node:path");
      const filename = join(packageName === undefined ? import.meta.dirname : packageFolder(packageName), path);
      const url = process.getBuiltinModule("node:url").pathToFileURL(filename).href;
      return { url, filename, dirname: dirname(filename) };
    },
    import: (name) => import(name),
  };
  const packageFolder = (name: string): string => {
    const folder = require.resolve.paths(name)?.find((each) => fs.existsSync(`${each}/${name}/package.json`));
    if (folder === undefined) throw new Error(`Cannot find package '${name}'`);
    return fs.realpathSync.native(`${folder}/${name}`);
  };
  start(require, host);
  return host.exports;
}

/** The script's `cachedDataRejected` is false if, and only if, it came from the cache. Throws if `file` is missing. */
export function compileBundle(file: string): Script {
  const { Script } = process.getBuiltinModule("node:vm");
  const source = fs.readFileSync(file);
  const cachedData = readCache(file, source);
  return new Script(source.toString("latin1"), { filename: file, ...(cachedData !== null && { cachedData }) });
}

/** A cache is executable code, so it is ignored if a user who cannot write the bundle could have written it. */
function readCache(bundle: string, source: Uint8Array): Buffer | null {
  let descriptor: number | null = null;
  try {
    descriptor = fs.openSync(cacheFile(bundle), fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW);
    const [cache, script] = [fs.fstatSync(descriptor), fs.statSync(bundle)];
    // With the umask 002, which is usual where each user has a group, npm lets that group write every file.
    const allowed = cache.gid === script.gid ? script.mode & WRITABLE_BY_GROUP : 0;
    if (cache.uid !== script.uid || (cache.mode & (WRITABLE_BY_GROUP | WRITABLE_BY_ALL) & ~allowed) !== 0) return null;
    const bytes = fs.readFileSync(descriptor);
    const cachedData = bytes.subarray(CHECKSUM_BYTES);
    return bytes.readUInt32LE() === checksumOf(source, cachedData) ? cachedData : null;
  } catch {
    // Without a cache, the start only takes longer.
    return null;
  } finally {
    if (descriptor !== null) fs.closeSync(descriptor);
  }
}
