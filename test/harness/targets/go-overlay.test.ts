/** The rewriting of Go's standard library, on stand-ins for its files. `.ci/nightly` builds with the real ones. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { filesUnder } from "../../../src/bundle/files.ts";
import { formatTarget, readTarget } from "../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { type GoEnvironment, overlayFiles, PATCHES, toolchainFor } from "../../../src/harness/targets/go-overlay.ts";
import { buildOf } from "../cluster/programs.ts";

const GO: GoEnvironment = { GOVERSION: "go1.27.5", GOOS: "linux", GOARCH: "amd64", GOROOT: "/go", GOMODCACHE: "/mod" };

const anchorsOf = (path: string): string =>
  (PATCHES[path.slice("/go/src/".length)] ?? []).map(([anchor]) => `<${anchor}>`).join("");

test("each anchor is replaced in place, and the added files define what the patches call", () => {
  const files = overlayFiles(GO, anchorsOf);
  assert.equal(files.get("/go/src/sync/mutex.go"), "<*Mutex) flLock()><*Mutex) flUnlock()>");
  assert.equal(files.get("/go/src/runtime/proc.go"), "<\tcheckfds()\n\tflOpen()\n\tflSizeSegments()\n>");
  const hooks = [...files].flatMap(([path, text]) => (path.includes("faultline") ? text : [])).join("");
  for (const [, replacement] of Object.values(PATCHES).flat())
    assert.ok(hooks.includes(/\b[fF]l[A-Z]\w+\(/.exec(replacement)?.[0] ?? "no hook"), replacement);
});

test("the overlay has every file of go/overlay as it is", () => {
  const folder = "src/harness/targets/go/overlay";
  const files = overlayFiles(GO, anchorsOf);
  const hooks = filesUnder(folder, ".").filter((file) => file.endsWith(".go"));
  assert.ok(hooks.includes("sync/faultline.go"));
  for (const hook of hooks) assert.equal(files.get(`/go/src/${hook}`), readFileSync(`${folder}/${hook}`, "utf8"), hook);
});

test("a toolchain that the hooks were not written for is refused, and the message says why", () => {
  const refusals: readonly (readonly [Partial<GoEnvironment>, (path: string) => string, RegExp])[] = [
    [{ GOVERSION: "go1.28.0" }, anchorsOf, /needs Go 1\.27 .* would use go1\.28\.0/],
    [{ GOVERSION: "go1.271" }, anchorsOf, /would use go1\.271/],
    [{ GOOS: "darwin" }, anchorsOf, /for darwin\/amd64$/],
    [{}, () => "", /runtime\/proc\.go of go1\.27\.5 has "checkfds\(\)" 0 times/],
    [{}, (path) => anchorsOf(path).repeat(2), /2 times, not once$/],
  ];
  for (const [changes, read, message] of refusals)
    assert.throws(() => overlayFiles({ ...GO, ...changes }, read), { name: "TargetError", message });
});

test("another release of Go is replaced, and a downloaded toolchain is copied", () => {
  assert.equal(toolchainFor(GO), null);
  assert.equal(toolchainFor({ ...GO, GOVERSION: "go1.28.0" }), "go1.27.5");
  assert.equal(toolchainFor({ ...GO, GOVERSION: "go1.27.9", GOROOT: "/mod/golang.org/toolchain" }), "go1.27.9");
  assert.equal(toolchainFor({ ...GO, GOVERSION: "go1.28.0", GOOS: "darwin" }), null);
});

test("+instrumented is part of a release's name, and its stock build is the plain release", () => {
  const normal = (text: string): string => formatTarget(readTarget(text, TARGET_KINDS, "t"), TARGET_KINDS);
  assert.equal(normal("etcd@3.4.23+instrumented"), "etcd@3.4.23+instrumented");
  assert.equal(normal("etcd@3.7.5+instrumented+failpoints"), "etcd@3.7.5+failpoints+instrumented");
  assert.throws(() => normal("etcd=bin/etcd+instrumented"), /only a release or a checkout can be instrumented/);
  assert.throws(() => normal("etcd@3.5.4+failpoints+instrumented"), /failpoints need etcd 3.6/);
  assert.deepEqual(buildOf("etcd@3.7.5+instrumented").stock, {
    kind: "etcd",
    source: { kind: "version", version: "3.7.5" },
  });
  assert.equal(buildOf("etcd@3.7.5").stock, undefined);
});
