/**
 * Instruments a Go program without changing it or the Go installation: `go build -overlay` compiles patched copies of a
 * few files of the standard library, and the hooks of go-hooks.ts.
 */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Go } from "./go-etcd-failpoints.ts";
import { CLOCK_HOOKS, LOCK_HOOKS, SITE_HOOKS } from "./go-hooks.ts";
import { TargetError } from "./target.ts";

/** The hooks use the runtime's internals, so an anchor that still matches does not show that a release works. */
const GO_RELEASE = "1.26";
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
export type GoEnvironment = Readonly<Record<(typeof VARIABLES)[number], string>>;
const VARIABLES = ["GOVERSION", "GOOS", "GOARCH", "GOROOT", "GOMODCACHE"] as const;

/** The overlay's files by their paths in GOROOT. Throws `TargetError` if this toolchain cannot be instrumented. */
export function overlayFiles(go: GoEnvironment, read: (path: string) => string): ReadonlyMap<string, string> {
  const refusal = (why: string): TargetError =>
    new TargetError(`+instrumented needs an installed Go ${GO_RELEASE} for ${PLATFORM} on the PATH, but ${why}`);
  const platform = `${go.GOOS}/${go.GOARCH}`;
  if (/^go(\d+\.\d+)/.exec(go.GOVERSION)?.[1] !== GO_RELEASE || platform !== PLATFORM)
    throw refusal(`this build would use ${go.GOVERSION} for ${platform}`);
  if (go.GOROOT.startsWith(`${go.GOMODCACHE}/`))
    throw refusal(`${go.GOVERSION} is a downloaded toolchain, whose files Go does not overlay`);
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

/** Writes the overlay into the new `folder`, and resolves with the flag for `go build`. Rejects with `TargetError`. */
export async function writeOverlay(folder: string, go: Go): Promise<string> {
  const environment: GoEnvironment = JSON.parse(await go("env", "-json", ...VARIABLES));
  const files = overlayFiles(environment, (path) => readFileSync(path, "utf8"));
  mkdirSync(folder);
  const copies = [...files].map(([path, text], i) => {
    writeFileSync(join(folder, `${i}.txt`), text);
    return [path, join(folder, `${i}.txt`)];
  });
  writeFileSync(join(folder, "overlay.json"), JSON.stringify({ Replace: Object.fromEntries(copies) }));
  return `-overlay=${join(folder, "overlay.json")}`;
}
