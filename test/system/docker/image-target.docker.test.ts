/** The targets `etcd@image:REF` and `ts@image:REF`, on images that the tests build. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { onPath } from "../../../src/harness/host/exec.ts";
import { findImage } from "../../../src/harness/run/launch/containers.ts";
import type { Engine } from "../../../src/harness/runtimes/docker/engine/engine.ts";
import { ensureBase } from "../../../src/harness/runtimes/docker/images/images.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { GO_ETCD } from "../../../src/harness/targets/go-etcd.ts";
import { sameBuildText } from "../../../src/harness/targets/same-build.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { ANY, patternOf } from "../../support/shown.ts";
import { buildTestImage, clustersOf, engineFor, REPOSITORY, timeout } from "./support.ts";

const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal };
const VERSION = 'echo "etcd Version: 3.6.4"; echo "Git SHA: 5400cdc"; echo "Go Version: go1.23.11"';

const UPGRADE_PLAN = `
name: small
members: 1
keys: { count: 4 }
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 5s, mix: { put: 1, get-linearizable: 1 } }]
faults: [{ upgrade: { to: ts }, phase: steady, at: 1s, duration: 2s }]
`;

const STALE_READS_PLAN = `
name: small
keys: { count: 4 }
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 4s, mix: { put: 1, get-linearizable: 1 } }]
faults: [{ partition: { isolate: follower }, phase: steady, at: 1s, duration: 2s }]
`;

/** Builds an image whose /usr/local/bin/etcd is a shell script, and removes it after the test. */
async function scriptImage(t: TestContext, engine: Engine, tag: string, script: string | null, base?: string) {
  const from = base ?? (await ensureBase({ ...context, dockerode: engine.dockerode })).reference;
  const steps = [`FROM ${from}`, `LABEL tag=${tag}`, script === null ? "" : "COPY etcd /usr/local/bin/etcd"];
  const files = [{ name: "etcd", bytes: Buffer.from(`#!/bin/sh\n${script}\n`), executable: true }];
  return await buildTestImage(t, engine, tag, steps.join("\n"), files);
}

function find(reference: string, more: object = {}) {
  return findImage(GO_ETCD.parse(`etcd@image:${reference}`), TARGET_KINDS, { ...context, ...more });
}

test("an image's version comes from its server, and its identity from its content", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const tag = await scriptImage(t, engine, "v9.9.9", VERSION);
  const { label, identity, capabilities } = await find(tag);
  assert.equal(label, `etcd 3.6.4 (image ${tag}, go1.23.11)`);
  assert.deepEqual([identity.version, identity.commit], ["3.6.4", "5400cdc"]);
  assert.ok(capabilities.includes("catch-up-entries"));

  const relabelled = await scriptImage(t, engine, "relabelled", null, tag);
  assert.deepEqual((await find(relabelled)).identity, identity);
  const patched = await scriptImage(t, engine, "patched", `${VERSION} # patched`);
  assert.notEqual((await find(patched)).identity.hash, identity.hash);

  await assert.rejects(find(tag, { restoresBackup: true }), { missing: "restore-program", message: /etcdutl, which/ });
  assert.deepEqual(await clustersOf(engine, process.pid), []);
});

test("an image that is missing, has another layout or does not run is an error", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  for (const [reference, message] of [
    [`${REPOSITORY}:absent`, /absent is not in the Docker engine and cannot be pulled$/],
    [await scriptImage(t, engine, "empty", null), /empty .* \/usr\/local\/bin\/etcd: /],
    [await scriptImage(t, engine, "other", "echo hello"), /\/usr\/local\/bin\/etcd .*other /],
    [await scriptImage(t, engine, "broken", "echo no CPU >&2; exit 3"), /broken exits with code 3: no CPU$/],
  ] as const)
    await assert.rejects(find(reference), message);
  assert.deepEqual(await clustersOf(engine, process.pid), []);

  const builds = ["--target", "ts", "--against", `etcd@image:${REPOSITORY}:absent`, "--runtime", "docker"];
  const { code, stderr } = await faultline("conformance", ...builds);
  assert.equal(code, 69, stderr);
  assert.match(stderr, /--against \S+absent is missing/);
});

test("a suite upgrades from one image to another, and notices that both hold one build", {
  timeout,
  skip: onPath("etcd", process.env) === null && "needs etcd on the PATH",
}, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const packed = (await findImage(GO_ETCD.parse("etcd"), TARGET_KINDS, context)).reference;
  const { Entrypoint } = (await engine.dockerode.getImage(packed).inspect()).Config;
  const last = await scriptImage(t, engine, "last", `exec ${Entrypoint.join(" ")} "$@"`, packed);
  const tonight = await scriptImage(t, engine, "tonight", null, last);

  const place = new Workspace(UPGRADE_PLAN);
  t.after(() => place.remove());
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(suite, JSON.stringify({ name: "own", budget: "5m", mustFail: null, upgrades: ["small.yaml"] }));
  const builds = ["--target", `etcd@image:${tonight}`, "--against", `etcd@image:${last}`, "--runtime", "docker"];
  const { code, stdout, stderr } = await faultline("suite", suite, ...builds, "--seed", "1", "--out", place.reports);
  assert.equal(code, 0, stderr + stdout);
  const [{ evidence }] = readSuiteHistory(place.reports).suiteRuns[0].runs;
  assert.ok(evidence.some(({ summary }) => patternOf(sameBuildText(`${ANY}last`, "tonight")).test(summary)));
});

test("an image of etcd-ts is tested as what it starts, and is not taken for Go etcd", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const built = await findImage({ kind: "mutant", name: "read-locally" }, TARGET_KINDS, context);
  const mutant = await scriptImage(t, engine, "mutant", null, `${built.reference}\nCMD ["read-locally"]`);
  const place = new Workspace(STALE_READS_PLAN);
  t.after(() => place.remove());
  const failed = await place.run("--target", `ts@image:${mutant}`, "--runtime", "docker").ended;
  assert.equal(failed.code, 2, failed.stderr + failed.stdout);
  assert.match(failed.stdout, /FAIL .*linearizable/);
  const refused = await place.run("--target", `etcd@image:${mutant}`, "--runtime", "docker").ended;
  assert.equal(refused.code, 69, refused.stderr);
  assert.match(refused.stderr, /mutant .* ts@image:\S+:mutant\n/);
});
