/**
 * Helpers for the tests that need a Docker engine. Without one they are skipped with the reason, but in CI they fail.
 */

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { EtcdClient } from "../../../src/client/client.ts";
import type { LaunchedTarget } from "../../../src/harness/model/plan.ts";
import { connectEngine, type Engine } from "../../../src/harness/runtimes/docker/engine/engine.ts";
import { pingEngine } from "../../../src/harness/runtimes/docker/engine/ping.ts";
import { embeddedProxyImage, findMemberImage } from "../../../src/harness/runtimes/docker/images/images.ts";
import { packTar, type TarFile } from "../../../src/harness/runtimes/docker/images/tar.ts";
import { LABEL } from "../../../src/harness/runtimes/docker/labels.ts";
import type { DockerLaunchOptions } from "../../../src/harness/runtimes/docker/layout.ts";
import { type DockerCluster, launchInContainers } from "../../../src/harness/runtimes/docker/star-host.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { ToxiproxyClient } from "../../../src/toxiproxy/client.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";

export const timeout = 180_000;

let connected: Engine | null = null;

/** Resolves with null after skipping the test if there is no engine. One that is only slow fails the test. */
export async function engineFor(t: TestContext): Promise<Engine | null> {
  if (connected !== null) return connected;
  const answer = await pingEngine(process.env);
  if (answer.kind === "engine") {
    connected = await connectEngine(process.env);
    return connected;
  }
  const reason = `no Docker engine: ${answer.reasons.join("; ")}`;
  assert.ok(!answer.isSilent && (process.env["CI"] ?? "") === "", reason);
  t.skip(reason);
  return null;
}

/** Nothing listens on this port of the engine's host, so no image of the tests is looked for in a registry. */
export const REPOSITORY: string = `127.0.0.1:9/etcd-${process.pid}`;

/** Builds an image, and removes it after the test. Resolves with its reference. */
export async function buildTestImage(
  t: TestContext,
  { dockerode }: Engine,
  tag: string,
  dockerfile: string,
  files: readonly TarFile[] = [],
): Promise<string> {
  const reference = `${REPOSITORY}:${tag}`;
  const context = await packTar([{ name: "Dockerfile", bytes: Buffer.from(dockerfile), executable: false }, ...files]);
  const stream = await dockerode.buildImage(context, { t: reference, version: "1" });
  for await (const line of stream) assert.doesNotMatch(String(line), /"error"/);
  t.after(() => dockerode.getImage(reference).remove({ force: true }));
  return reference;
}

export interface Launched {
  readonly cluster: DockerCluster;
  readonly runDir: string;
}

/** Launches etcd-ts in containers, and stops the cluster after the test. */
export async function launch(
  t: TestContext,
  engine: Engine,
  options: Partial<Pick<DockerLaunchOptions, "members" | "resources" | "signal">> = {},
  target: LaunchedTarget = { kind: "ts" },
): Promise<Launched> {
  const signal = new AbortController().signal;
  const environment = process.env;
  const log = (text: string): void => t.diagnostic(text);
  const imageOptions = { dockerode: engine.dockerode, environment, log, signal };
  let cluster: DockerCluster | null = null;
  const runDir = temporaryDirectory(t, () => cluster?.stop());
  cluster = await launchInContainers({
    engine,
    target: await findMemberImage(target, TARGET_KINDS, imageOptions),
    proxy: await embeddedProxyImage(imageOptions),
    members: 3,
    resources: { cpus: null, memoryMegabytes: null, dataMegabytes: null },
    logLevel: "info",
    flags: {},
    runDir,
    connect: (url, token) => new ToxiproxyClient(url, token),
    seed: 1,
    keepData: false,
    log,
    signal,
    ...options,
  });
  return { cluster, runDir };
}

/** Lists the containers, networks and volumes that are labelled with this cluster's ID. */
export async function labelled({ dockerode }: Engine, cluster: string): Promise<readonly string[]> {
  const filters = { label: [`${LABEL.cluster}=${cluster}`] };
  const containers = await dockerode.listContainers({ all: true, filters });
  const networks = await dockerode.listNetworks({ filters });
  const { Volumes: volumes } = await dockerode.listVolumes({ filters });
  return [
    ...containers.map(({ Names }) => `container ${Names[0]?.slice(1)}`),
    ...networks.map(({ Name }) => `network ${Name}`),
    ...(volumes ?? []).map(({ Name }) => `volume ${Name}`),
  ].sort();
}

/** The IDs of the clusters that the harness with this process ID has created and not removed. */
export async function clustersOf({ dockerode }: Engine, pid: number): Promise<readonly string[]> {
  const label = [`${LABEL.pid}=${pid}`];
  const [containers, networks, { Volumes: volumes }] = await Promise.all([
    dockerode.listContainers({ all: true, filters: { label } }),
    dockerode.listNetworks({ filters: { label } }),
    dockerode.listVolumes({ filters: { label } }),
  ]);
  const labels = [...containers, ...networks, ...(volumes ?? [])].map((each) => each.Labels?.[LABEL.cluster]);
  return [...new Set(labels.filter((each) => each !== undefined))];
}

/** Resolves with the revision, or with null if the put was not acknowledged. */
export async function put(client: EtcdClient, key: string, value: string | Uint8Array): Promise<number | null> {
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
  try {
    const request = { key: bytes(key), value: typeof value === "string" ? bytes(value) : value };
    return (await client.kv.put(request)).header?.revision ?? null;
  } catch {
    return null;
  }
}

/** Polls until the condition holds. It gives up after `timeout`, or a test that timed out would never exit. */
export async function eventually(condition: () => boolean | Promise<boolean>): Promise<void> {
  const signal = AbortSignal.timeout(timeout);
  while (!(await condition())) await delay(20, undefined, { signal });
}
