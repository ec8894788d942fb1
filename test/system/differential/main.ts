/**
 * Compares etcd-ts with Go etcd, response by response:
 *
 *   npm run test:differential -- [--requests N] [--seed S] [--lanes N] [--against etcd,VERSION]
 *
 * `etcd` is the binary on the PATH; a version is taken from the cache, or built. Exits with 1 if any responses differ.
 * Each lane has its own seed, counting up from --seed. In a lane with an odd seed, etcd-ts runs with tiny knobs.
 */

import { randomInt } from "node:crypto";
import { parseArgs } from "node:util";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { NEWEST_ETCD } from "../../../src/harness/model/newest-etcd.ts";
import { findGoEtcd } from "../../../src/harness/targets/go-etcd.ts";
import { compareServers } from "./compare.ts";
import { type Kind, WEIGHTS } from "./generate.ts";
import type { ServerVersion } from "./target.ts";
import { compareUsers } from "./users.ts";

/** The number of calls in the auth comparison, as a fraction of --requests. */
const USERS_SHARE = 0.02;
/** Fewer calls would miss its rare methods, each of which has several callers. */
const USERS_CALLS_MIN = 600;

const { values } = parseArgs({
  options: {
    requests: { type: "string", default: "100000" },
    seed: { type: "string" },
    lanes: { type: "string", default: "2" },
    against: { type: "string", default: `etcd,${NEWEST_ETCD}` },
    kinds: { type: "string" },
  },
});

async function versionOf(name: string): Promise<ServerVersion> {
  const source =
    name === "etcd" ? { kind: "binary" as const, binary: name } : { kind: "version" as const, version: name };
  const { binary, version } = await findGoEtcd(source, {
    environment: process.env,
    log: (text) => console.error(text),
    signal: new AbortController().signal,
  });
  return { name: `etcd ${version}`, binary, release: version.startsWith("3.4.") ? "3.4" : "newest" };
}

const seed = values.seed === undefined ? randomInt(2 ** 32) : Number(values.seed);
const lanes = Number(values.lanes);
const others = await Promise.all(values.against.split(",").map(versionOf));
const kinds = (values.kinds?.split(",") ?? Object.keys(WEIGHTS)) as readonly Kind[];
const startedMs = nodeClock.monotonicMs();
const results = await Promise.all(
  Array.from({ length: lanes }, (_, lane) =>
    compareServers({
      seed: seed + lane,
      requests: Math.ceil(Number(values.requests) / lanes),
      kinds,
      versions: [
        { name: "etcd-ts", binary: null, release: "newest", ...((seed + lane) % 2 === 1 && { knobSeed: seed + lane }) },
        ...others,
      ],
      log: (text) => console.error(text),
    }),
  ),
);
const requests = results.reduce((sum, result) => sum + result.requests, 0);
const seconds = (nodeClock.monotonicMs() - startedMs) / 1000;
const newest = others.filter(({ release }) => release === "newest");
const calls = Math.max(USERS_CALLS_MIN, Math.ceil(Number(values.requests) * USERS_SHARE));
const differences = results.flatMap(({ difference }) => difference ?? []);
for (const { binary } of newest) {
  const difference = binary === null ? null : await compareUsers({ seed, calls, binary });
  if (difference !== null) differences.push(difference);
}
for (const difference of differences) console.log(difference);
console.log(
  `${requests} requests in ${seconds.toFixed(1)} s, etcd-ts against ${others.map(({ name }) => name).join(" and ")}: ${
    differences.length === 0 ? "no difference" : "DIFFERENT"
  } (seed ${seed}, ${lanes} lanes)`,
);
process.exitCode = differences.length === 0 ? 0 : 1;
