/**
 * Instruments a Go program without changing it or the Go installation: `go build -overlay` compiles patched copies of a
 * few files of the standard library, and the hooks of go-hooks.ts.
 */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CLOCK_HOOKS, LOCK_HOOKS, SITE_HOOKS } from "./go-hooks.ts";
import { TargetError } from "./target.ts";

/** The hooks use the runtime's internals, so an anchor that still matches does not show that a release works. */
const GO_RELEASE = "1.26";
/** The toolchain to download if the user has another release. */
const GO_DOWNLOAD = `go${GO_RELEASE}.8`;
const PLATFORM = "linux/amd64";

/** Text that must occur exactly once in its file, and its replacement, in which `$&` stands for it. */
type Patch = readonly [anchor: string, replacement: string];

const renamed = (type: string, ...methods: readonly string[]): readonly Patch[] =>
  methods.map((method) => [`*${type}) ${method}()`, `*${type}) fl${method}()`]);

export const PATCHES: Readonly<Record<string, readonly Patch[]>> = {
  "runtime/proc.go": [["\tcheckfds()\n", "$&\tflOpen()\n"]],
  "runtime/time_nofake.go": [["return nanotime1()", "return flMonotonic(nanotime1())"]],
  "runtime/time.go": [["return time_now()", "return flNow(time_now())"]],
  "runtime/netpoll_epoll.go": [["\tvar waitms ", "\tdelay = flTimeout(delay)\n$&"]],
  "runtime/os_linux.go": [["setNsec(ns)", "setNsec(flTimeout(ns))"]],
  "sync/mutex.go": renamed("Mutex", "Lock", "Unlock"),
  "sync/rwmutex.go": renamed("RWMutex", "Lock", "Unlock", "RLock", "RUnlock"),
};

const ADDED = {
  "runtime/faultline_clock.go": CLOCK_HOOKS,
  "runtime/faultline_sites.go": SITE_HOOKS,
  "sync/faultline.go": LOCK_HOOKS,
};

/** Identifies the instrumentation in the cache, so that a build with other hooks is never used. */
export function overlayDigest(): string {
  return createHash("sha256")
    .update(JSON.stringify([PATCHES, ADDED]))
    .digest("hex")
    .slice(0, 8);
}

/** What `go env -json` reports of a toolchain. */
export type GoEnvironment = Readonly<Record<(typeof GO_VARIABLES)[number], string>>;
export const GO_VARIABLES = ["GOVERSION", "GOOS", "GOARCH", "GOROOT", "GOMODCACHE"] as const;

/**
 * The toolchain to download and copy for an instrumented build, such as "go1.26.8". Null if `go` will do as it is, or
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
  const files = new Map(Object.entries(ADDED));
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
