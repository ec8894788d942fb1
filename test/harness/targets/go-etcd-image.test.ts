/** How images of Go etcd are written and named. Those of etcd-ts are in etcd-ts-image.test.ts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { canReplace } from "../../../src/harness/metrics/trends/successions.ts";
import { formatTarget, parseTarget, whyNotTarget } from "../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { GO_ETCD } from "../../../src/harness/targets/go-etcd.ts";
import { findEtcdImage } from "../../../src/harness/targets/go-etcd-image.ts";
import { describeTarget } from "../../../src/harness/targets/resolve.ts";
import { sameBuildText } from "../../../src/harness/targets/same-build.ts";

const DIGEST = `sha256:${"ab".repeat(32)}`;

test("an image is named by a tag, a digest or its ID", () => {
  for (const reference of ["etcd", "example.org:5000/team/etcd:v3.6.4-rc_1", `team/etcd@${DIGEST}`, DIGEST]) {
    const target = parseTarget(`etcd@image:${reference}`, TARGET_KINDS);
    assert.deepEqual(target, { kind: "etcd", source: { kind: "image", reference } });
    assert.equal(formatTarget(target, TARGET_KINDS), `etcd@image:${reference}`);
  }
  for (const reference of ["", "-x", "a b", "a\nb", "a?b", "a/../b"])
    assert.match(whyNotTarget(`etcd@image:${reference}`, TARGET_KINDS), /must name an image, as in/);
  assert.match(whyNotTarget("etcd@image:a+instrumented", TARGET_KINDS), /only a release or a checkout can be/);
});

test("a new tag continues the series of an image, but not that of a binary", () => {
  assert.equal(canReplace("etcd@image:team/etcd:monday", "etcd@image:team/etcd:tuesday"), true);
  assert.equal(canReplace("etcd@image:team/etcd:monday", "etcd@image:team/etcd:tuesday+race"), false);
  assert.equal(canReplace("etcd@image:team/etcd:monday", "etcd=./etcd"), false);
});

test("a release that runs from a mirror is named after that image", async () => {
  const { image } = describeTarget(GO_ETCD.parse("etcd@3.6.4"), TARGET_KINDS);
  const labelIn = async (environment: object) => (await image({ environment }, { fromRelease: async () => "x" })).label;
  assert.equal(await labelIn({}), "etcd 3.6.4 (official image)");
  assert.equal(await labelIn({ FAULTLINE_ETCD_IMAGE: "mirror/etcd" }), "etcd 3.6.4 (image mirror/etcd:v3.6.4)");
});

test("an image's flags are those of its version, which is asked for only with consent", async () => {
  const read: string[] = [];
  const readImage = async (reference: string) => {
    read.push(reference);
    return { outputOf: async () => "etcd Version: 3.6.4\n" };
  };
  const accepts = async (mayRun: boolean) =>
    (await GO_ETCD.flagSupport(GO_ETCD.parse("etcd@image:a"), { readImage }, mayRun))("--snapshot-catchup-entries=1");
  assert.deepEqual([await accepts(false), read], [false, []]);
  assert.deepEqual([await accepts(true), read], [true, ["a"]]);
});

test("an image that does not hold Go etcd in the official layout is refused", async () => {
  for (const [reference, output, message] of [
    ["a:1", null, "a:1 has no /usr/local/bin/etcd: it needs the layout of etcd's official images"],
    ["a:2", "hello\n", "/usr/local/bin/etcd in a:2 does not report an etcd version"],
    [
      "a:3",
      "etcd Version: 3.7.1\nAPI Version: 3.7.0\nNode Version: v26.0.0\n",
      "a:3 holds etcd-ts, not Go etcd: name it as ts@image:a:3",
    ],
  ])
    await assert.rejects(
      findEtcdImage({ reference }, async () => ({ outputOf: async () => output })),
      { message },
    );
});

test("a comparison of a build with itself names both sides", () => {
  const consequence = "with the same settings, so no change can be found";
  assert.equal(sameBuildText("a:last", "a:tonight"), `a:tonight is the same build as a:last, ${consequence}`);
  assert.equal(sameBuildText("a:last", "a:last"), `Both sides are a:last, ${consequence}`);
});
