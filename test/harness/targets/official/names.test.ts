/** The names of official binaries: their targets, archives, sources and origins. Nothing here makes a request. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { methodKey, methodOf } from "../../../../src/harness/metrics/method.ts";
import { fullBuildText, isSameSource } from "../../../../src/harness/model/build.ts";
import { formatTarget, parseTarget, whyNotTarget } from "../../../../src/harness/plan/target.ts";
import { methodChangeText } from "../../../../src/harness/report/text/method.ts";
import { TARGET_KINDS } from "../../../../src/harness/targets/catalogue.ts";
import { archiveOf, checksumsIn } from "../../../../src/harness/targets/official/archive.ts";
import { releaseSourceOf } from "../../../../src/harness/targets/official/mirror.ts";
import { describeTarget } from "../../../../src/harness/targets/resolve.ts";
import { fails } from "./machine.ts";

const parse = (text: string) => parseTarget(text, TARGET_KINDS);
const sourceOf = (mirror: string) => releaseSourceOf({ FAULTLINE_ETCD_MIRROR: mirror });

test("+official follows a release, and combines with no suffix that needs a compiler", () => {
  assert.equal(formatTarget(parse("etcd@3.7.5+official"), TARGET_KINDS), "etcd@3.7.5+official");
  for (const text of ["etcd@3.7.5+official+race", "etcd@3.7.5+race+official"])
    assert.match(whyNotTarget(text, TARGET_KINDS), /\+race needs a build with Go, so leave out \+official$/);
  assert.equal(parse("etcd@3.7.5+official+official"), null);
  assert.deepEqual(parse("etcd=./a+official").source, { kind: "binary", binary: "./a+official" });
});

test("both forms of a release have the same bugs, and the official image in containers", async () => {
  const [plain, official] = ["etcd@3.5.4", "etcd@3.5.4+official"].map((one) =>
    describeTarget(parse(one), TARGET_KINDS),
  );
  assert.notEqual(plain.knownIssues.length, 0);
  assert.deepEqual([official.knownIssues, official.release], [plain.knownIssues, "3.5.4"]);
  assert.equal(official.hasLocalImage, false);
  const { label } = await official.image({ environment: {} }, { fromRelease: async () => "image" });
  assert.equal(label, "etcd 3.5.4 (official image)");
});

test("an archive is named by Go's names for the platform, if etcd has published one", () => {
  const fileOf = (version: string, platform: string, arch: string) => archiveOf(version, { platform, arch }).file;
  assert.equal(fileOf("3.4.23", "linux", "x64"), "etcd-v3.4.23-linux-amd64.tar.gz");
  assert.equal(fileOf("3.5.5", "darwin", "arm64"), "etcd-v3.5.5-darwin-arm64.zip");
  assert.throws(() => fileOf("3.5.4", "darwin", "arm64"), fails(/for darwin-arm64: choose 3\.5\.5 or newer/));
  assert.throws(() => fileOf("3.7.5", "linux", "riscv64"), fails(/no official binary for linux-riscv64: build etcd@/));
});

test("a checksum counts only for exactly its file", () => {
  const [first, second] = ["a", "B"].map((digit) => digit.repeat(64));
  const checksums = `${first}  one.tar.gz.sig\r\n${second} *one.tar.gz\r\nabc  two.zip\n`;
  assert.deepEqual(checksumsIn(checksums, "one.tar.gz"), ["b".repeat(64)]);
  assert.deepEqual(checksumsIn(checksums, "two.zip"), []);
});

test("the source is GitHub unless the variable names a mirror, whose credentials only its header holds", () => {
  const { origin, id } = releaseSourceOf({});
  assert.deepEqual([origin, id], ["official", "https://github.com/etcd-io/etcd/releases/download/"]);
  const { authorization, ...mirror } = sourceOf("https://me:s3cret%2F@mirror.test/etcd");
  assert.equal(authorization, `Basic ${btoa("me:s3cret/")}`);
  assert.deepEqual([mirror.origin, mirror.id], ["mirror", "https://mirror.test/etcd/"]);
  assert.doesNotMatch(JSON.stringify(mirror), /s3cret/);
  assert.deepEqual(sourceOf("file:///srv/etcd"), sourceOf("/srv/etcd/"));
});

test("plain HTTP is refused except on loopback, and no refusal quotes a password", () => {
  for (const host of ["127.0.0.1:1", "localhost", "[::1]"]) assert.equal(sourceOf(`http://${host}`).kind, "server");
  for (const url of ["http://me:s3cret@mirror.test", "http://127.0.0.1.mirror.test", "ftp://mirror.test"])
    assert.throws(() => sourceOf(url), fails(/plain HTTP is allowed only on loopback/));
  for (const url of ["https://me:s3cret/x@mirror.test", "https://s3cret:1#x@mirror.test"])
    assert.throws(() => sourceOf(url), fails(/percent-encode/));
});

test("a changed origin starts a new series, and a record without one counts as built from source", () => {
  const buildOf = (origin?: string) => ({ version: "3.7.5", commit: "0a1b2c3", dirty: false, origin });
  const methods = [undefined, "source", "path", "official", "mirror"].map((origin) =>
    methodOf("put.run.errors", { plan: { phases: [] }, samples: { environment: { build: buildOf(origin) } } }),
  );
  assert.deepEqual(methods.map(methodKey), ["1", "1", "1 path", "1 official", "1 mirror"]);
  assert.match(methodChangeText("put.run.errors", methods[0], methods[3]), /"built from source" to "official binary"/);
  assert.equal(isSameSource(buildOf(), buildOf("source")), true);
  assert.equal(isSameSource(buildOf(), buildOf("official")), false);
  const build = { ...buildOf("source"), compiler: "go1.2" };
  assert.equal(fullBuildText(build), "3.7.5 (0a1b2c3), built from source, go1.2");
});
