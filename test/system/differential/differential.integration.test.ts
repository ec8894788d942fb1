/**
 * A short differential test against the installed Go etcd; `npm run test:differential` runs the long one. The seed is
 * fixed, because a difference that a new seed finds would be unrelated to the commit under test.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { NEWEST_ETCD } from "../../../src/harness/model/newest-etcd.ts";
import { cacheFolder } from "../../../src/harness/targets/go-etcd-build.ts";
import { compareServers } from "./compare.ts";
import { Generator, type Kind, WEIGHTS } from "./generate.ts";
import { shrink } from "./shrink.ts";
import { formatStep, near, resolve, type Step } from "./step.ts";
import type { ServerVersion } from "./target.ts";

const SEED = 20_261_123;
const REQUESTS = 1_500;
const KINDS = Object.keys(WEIGHTS) as readonly Kind[];

/** Returns the Go etcd releases that are already on this machine. The test builds none. */
function servers(): readonly ServerVersion[] {
  const found: ServerVersion[] = [];
  const installed = spawnSync("etcd", ["--version"], { encoding: "utf8" });
  const version = /^etcd Version: (3\.4\.\S+)$/m.exec(installed.stdout ?? "")?.[1];
  if (version !== undefined) found.push({ name: `etcd ${version}`, binary: "etcd", release: "3.4" });
  const cached = join(cacheFolder(process.env), NEWEST_ETCD, "etcd");
  if (existsSync(cached)) found.push({ name: `etcd ${NEWEST_ETCD}`, binary: cached, release: "newest" });
  return found;
}

const others = servers();
const skip = others.length === 0 ? "Go etcd is not installed (Debian package etcd-server)" : false;

test("etcd-ts responds to random requests as Go etcd does", { skip }, async () => {
  const ours = { name: "etcd-ts", binary: null, release: "newest" } as const;
  const versions = [ours, { ...ours, name: "etcd-ts with tiny knobs", knobSeed: SEED }, ...others];
  const lines: string[] = [];
  const log = (text: string): void => void lines.push(text);
  const result = await compareServers({ seed: SEED, requests: REQUESTS, kinds: KINDS, versions, log });
  assert.equal(result.difference, null, result.difference ?? "");
  assert.ok(result.requests >= REQUESTS);
});

test("the same seed generates the same sequence, with requests of every kind", () => {
  const make = (): readonly Step[] => new Generator(new Prng(SEED), KINDS).sequence(20_000);
  const steps = make();
  assert.deepEqual(make().map(formatStep), steps.map(formatStep));
  assert.deepEqual(new Set(steps.map(({ kind }) => kind)), new Set(KINDS));
});

test("relative revisions resolve to absolute ones at any depth of a request", () => {
  const request = { revision: near(-3), compare: [{ targetUnion: { kind: "modRevision", value: near(1) } }], limit: 7 };
  const resolved = { revision: 7, compare: [{ targetUnion: { kind: "modRevision", value: 11 } }], limit: 7 };
  assert.deepEqual(resolve(request, 10), resolved);
});

test("a sequence shrinks to the steps and fields that matter", async () => {
  const steps = new Generator(new Prng(SEED), KINDS).sequence(200);
  const isPut = (step: Step): boolean => step.kind === "put" && step.request.prevKv;
  const end = steps.findLastIndex(({ kind }) => kind === "txn") + 1;
  const reproduces = async (candidate: readonly Step[]): Promise<boolean> =>
    candidate.at(-1)?.kind === "txn" && candidate.filter(isPut).length >= 2;
  const shortest = await shrink(steps.slice(0, end), reproduces, 2_000);
  assert.deepEqual(shortest.map(formatStep), ["put {prevKv: true}", "put {prevKv: true}", "txn {}"]);
});
