/**
 * Instruments a Go program without changing it or the Go installation: `go build -overlay` compiles patched copies of a
 * few files of the standard library, and the hooks in go/overlay/.
 */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  CERTAIN,
  CONTROL,
  CONTROL_VARIABLE,
  type FILE_CALLS,
  RULES_MAX,
  SITE,
  SITES_MAX,
  WAL_SEGMENT_VARIABLE,
} from "../../base/control-file.ts";
import { readGoFile } from "./go-files.ts";
import { TargetError } from "./target.ts";

/** The hooks use the runtime's internals, so an anchor that still matches does not show that a release works. */
const GO_RELEASE = "1.27";
/** The toolchain to download if the user has another release. */
const GO_DOWNLOAD = `go${GO_RELEASE}.5`;
const PLATFORM = "linux/amd64";

/** Text that must occur exactly once in its file, and its replacement, in which `$&` stands for it. */
type Patch = readonly [anchor: string, replacement: string];

const renamed = (type: string, ...methods: readonly string[]): readonly Patch[] =>
  methods.map((method) => [`*${type}) ${method}()`, `*${type}) fl${method}()`]);

/** What a system call does to a file. For "open", its flags decide. */
type FileCall = (typeof FILE_CALLS)[number] | "open";

/** The statement that visits the sites before and after a system call. `scope` qualifies the names of the hooks. */
function visits(call: FileCall, scope = ""): string {
  const name = call === "open" ? `${scope}FlOpenCall(flags)` : `"${call}"`;
  return `defer ${scope}FlAfter(${scope}FlBefore(${name}), &err);`;
}

/** For a function of package `syscall`, whose results have names. */
function systemCall(call: FileCall, signature: string): Patch {
  return [`func ${signature} {`, `$& ${visits(call)}`];
}

/** For a function of package `unix`, through which os.RemoveAll and os.Root bypass those. */
function unixCall(call: FileCall, head: string): Patch {
  const [unnamed, named] = call === "open" ? ["(int, error)", "(_ int, err error)"] : ["error", "(err error)"];
  return [`func ${head} ${unnamed} {`, `func ${head} ${named} { ${visits(call, "syscall.")}`];
}

export const PATCHES: Readonly<Record<string, readonly Patch[]>> = {
  "runtime/proc.go": [["\tcheckfds()\n", "$&\tflOpen()\n\tflSizeSegments()\n"]],
  "runtime/time_nofake.go": [["return nanotime1()", "return flMonotonic(nanotime1())"]],
  "runtime/time.go": [["return time_now()", "return flNow(time_now())"]],
  "runtime/netpoll_epoll.go": [["\tvar waitms ", "\tdelay = flTimeout(delay)\n$&"]],
  "runtime/os_linux.go": [["setNsec(ns)", "setNsec(flTimeout(ns))"]],
  "sync/mutex.go": renamed("Mutex", "Lock", "Unlock"),
  "sync/rwmutex.go": renamed("RWMutex", "Lock", "Unlock", "RLock", "RUnlock"),
  "syscall/zsyscall_linux_amd64.go": [
    systemCall("open", "openat(dirfd int, path string, flags int, mode uint32) (fd int, err error)"),
    systemCall("mkdir", "Mkdirat(dirfd int, path string, mode uint32) (err error)"),
    systemCall("rename", "Renameat(olddirfd int, oldpath string, newdirfd int, newpath string) (err error)"),
    systemCall("remove", "unlinkat(dirfd int, path string, flags int) (err error)"),
    systemCall("truncate", "Truncate(path string, length int64) (err error)"),
    systemCall("truncate", "Ftruncate(fd int, length int64) (err error)"),
    systemCall("fallocate", "Fallocate(fd int, mode uint32, off int64, len int64) (err error)"),
    systemCall("fsync", "Fsync(fd int) (err error)"),
    systemCall("fdatasync", "Fdatasync(fd int) (err error)"),
  ],
  "internal/syscall/unix/at.go": [
    unixCall("open", "Openat(dirfd int, path string, flags int, perm uint32)"),
    unixCall("mkdir", "Mkdirat(dirfd int, path string, mode uint32)"),
    unixCall("rename", "Renameat(olddirfd int, oldpath string, newdirfd int, newpath string)"),
    unixCall("remove", "Unlinkat(dirfd int, path string, flags int)"),
  ],
};

/** Each has the same path in go/overlay/ and in the standard library. */
const HOOK_FILES = [
  "runtime/faultline_clock.go",
  "runtime/faultline_rules.go",
  "runtime/faultline_segments.go",
  "runtime/faultline_sites.go",
  "sync/faultline.go",
  "syscall/faultline.go",
];

/** What the hooks must know of the control file. Go gets these as constants, so that each has one definition. */
const CONSTANTS = {
  flControlVariable: CONTROL_VARIABLE,
  flSegmentVariable: WAL_SEGMENT_VARIABLE,
  flSitesMax: SITES_MAX,
  flRulesMax: RULES_MAX,
  flCertain: CERTAIN,
  flNameBytes: SITE.bytes - SITE.name,
  flPaddingBytes: CONTROL.sites - CONTROL.armed - Uint32Array.BYTES_PER_ELEMENT,
  flFileBytes: CONTROL.bytes,
};

/** The contents of the files that the overlay adds, by their paths in the standard library. */
function addedFiles(): Map<string, string> {
  const files = new Map(HOOK_FILES.map((file) => [file, readGoFile(join("overlay", file))]));
  const declarations = Object.entries(CONSTANTS).map(([name, value]) => `const ${name} = ${JSON.stringify(value)}\n`);
  files.set("runtime/faultline_constants.go", `package runtime\n\n${declarations.join("")}`);
  return files;
}

/** Identifies the instrumentation in the cache, so that a build with other hooks is never used. */
export function overlayDigest(): string {
  return createHash("sha256")
    .update(JSON.stringify([PATCHES, [...addedFiles()]]))
    .digest("hex")
    .slice(0, 8);
}

/** What `go env -json` reports of a toolchain. */
export type GoEnvironment = Readonly<Record<(typeof GO_VARIABLES)[number], string>>;
export const GO_VARIABLES = ["GOVERSION", "GOOS", "GOARCH", "GOROOT", "GOMODCACHE"] as const;

/**
 * The toolchain to download and copy for an instrumented build, such as "go1.27.5". Null if `go` will do as it is, or
 * if no toolchain would on its platform.
 */
export function toolchainFor(go: GoEnvironment): string | null {
  if (platformOf(go) !== PLATFORM) return null;
  if (!isSupportedRelease(go)) return GO_DOWNLOAD;
  return go.GOROOT.startsWith(`${go.GOMODCACHE}/`) ? go.GOVERSION : null;
}

/** Throws `TargetError` unless the hooks were written for this release and platform. */
export function refuseUnsupported(go: GoEnvironment): void {
  if (!isSupportedRelease(go) || platformOf(go) !== PLATFORM)
    throw refusal(`this build would use ${go.GOVERSION} for ${platformOf(go)}`);
}

function isSupportedRelease({ GOVERSION }: GoEnvironment): boolean {
  return /^go(\d+\.\d+)/.exec(GOVERSION)?.[1] === GO_RELEASE;
}

function platformOf({ GOOS, GOARCH }: GoEnvironment): string {
  return `${GOOS}/${GOARCH}`;
}

function refusal(why: string): TargetError {
  return new TargetError(`+instrumented needs Go ${GO_RELEASE} for ${PLATFORM}, but ${why}`);
}

/** The overlay's files by their paths in GOROOT. Throws `TargetError` if this toolchain cannot be instrumented. */
export function overlayFiles(go: GoEnvironment, read: (path: string) => string): ReadonlyMap<string, string> {
  refuseUnsupported(go);
  const files = addedFiles();
  for (const [file, patches] of Object.entries(PATCHES)) {
    let text = read(join(go.GOROOT, "src", file));
    for (const [anchor, replacement] of patches) {
      const count = text.split(anchor).length - 1;
      if (count !== 1) throw refusal(`${file} of ${go.GOVERSION} has "${anchor.trim()}" ${count} times, not once`);
      text = text.replace(anchor, replacement);
    }
    files.set(file, text);
  }
  return new Map([...files].map(([file, text]) => [join(go.GOROOT, "src", file), text]));
}

/** Writes the overlay into the new `folder`, and returns the flag for `go build`. Throws `TargetError`. */
export function writeOverlay(folder: string, go: GoEnvironment): string {
  const files = overlayFiles(go, (path) => readFileSync(path, "utf8"));
  mkdirSync(folder);
  const copies = [...files].map(([path, text], i) => {
    writeFileSync(join(folder, `${i}.txt`), text);
    return [path, join(folder, `${i}.txt`)];
  });
  writeFileSync(join(folder, "overlay.json"), JSON.stringify({ Replace: Object.fromEntries(copies) }));
  return `-overlay=${join(folder, "overlay.json")}`;
}
