/** Members with --statefulset in one process, with the test in the role of Kubernetes. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SILENT, type Trace } from "../../../src/env/trace.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { type RunningServer, startServer } from "../../../src/etcd/server/server.ts";
import { replicasReader } from "../../../src/etcd/server/statefulset/replicas.ts";
import { eventually, freePorts } from "../../support/etcd-server.ts";
import { issue } from "../../support/pki.ts";
import { removeOnExit } from "../../support/resources.ts";

const ORDINALS = [0, 1, 2, 3, 4];
const urlOf = (ordinal: number): string => `http://etcd-${ordinal}.peers.test:2380`;

interface Listed {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: boolean;
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-pods-"));
  removeOnExit(folder);
  return folder;
}

class Pods {
  replicas: number | null = 3;
  readonly log: string[] = [];
  readonly #folder = temporaryFolder();
  readonly #ports: readonly number[];
  readonly #running = new Map<number, RunningServer>();
  readonly #deleted = new Set<number>();
  #writes = 0;

  constructor(t: TestContext, ports: readonly number[]) {
    this.#ports = ports;
    t.after(() => {
      this.replicas = 0;
      return this.stop(...this.#running.keys());
    });
  }

  volume(ordinal: number): string {
    return join(this.#folder, String(ordinal));
  }

  /** Resolves once the pod has found its cluster. As the kubelet does, it starts a member again that exits. */
  async start(ordinal: number, flags: readonly string[] = ["--statefulset"]): Promise<void> {
    const local = (index: number): string => `http://127.0.0.1:${this.#ports[index]}`;
    const parsed = parseConfig(
      [
        `--name=etcd-${ordinal}`,
        `--data-dir=${this.volume(ordinal)}`,
        `--initial-advertise-peer-urls=${urlOf(ordinal)}`,
        `--listen-peer-urls=${local(ordinal)}`,
        `--listen-client-urls=${local(5 + ordinal)}`,
        `--advertise-client-urls=${local(5 + ordinal)}`,
        `--peer-dial-override=${ORDINALS.map((other) => `${urlOf(other)}=${local(other)}`)}`,
        "--heartbeat-interval=20",
        "--election-timeout=400",
        // The check makes each change wait 5 s for the previous one's connections.
        "--strict-reconfig-check=false",
        ...flags,
      ],
      {},
    );
    assert.ok(parsed.kind === "config");
    const note: Trace["info"] = (text, fields) => void this.log.push(`${ordinal}: ${text} ${JSON.stringify(fields)}`);
    const removed = (): void => void (this.#deleted.has(ordinal) || this.start(ordinal));
    const onExit = { refused: assert.fail, failed: assert.fail, removed };
    this.#deleted.delete(ordinal);
    const trace = { ...SILENT, info: note, warn: note, error: note };
    this.#running.set(ordinal, await startServer(parsed.config, trace, {}, onExit, async () => this.replicas));
  }

  async stop(...ordinals: number[]): Promise<void> {
    for (const ordinal of ordinals) this.#deleted.add(ordinal);
    await Promise.all(ordinals.map((ordinal) => this.#running.get(ordinal)?.stop()));
    for (const ordinal of ordinals) this.#running.delete(ordinal);
  }

  async #call<Response>(ordinal: number, path: string, request: object): Promise<Partial<Response>> {
    const options = { method: "POST", body: JSON.stringify(request), headers: { connection: "close" } };
    const response = await fetch(`http://127.0.0.1:${this.#ports[5 + ordinal]}/v3/${path}`, options).catch(() => null);
    return ((await response?.json()) ?? {}) as Partial<Response>;
  }

  until(condition: () => Promise<boolean> | boolean, what: string): Promise<void> {
    return eventually(condition, () => `${what}\n${this.log.slice(-60).join("\n")}`);
  }

  /** Waits for `count` voters, checks that each has every key, adds one, and returns their ids. */
  async settle(count: number): Promise<string[]> {
    const ordinals = ORDINALS.slice(0, count);
    let members: Listed[] = [];
    for (const ordinal of ordinals) {
      await this.until(async () => {
        const listed = await this.#call<{ members: Listed[] }>(ordinal, "cluster/member/list", { linearizable: true });
        members = (listed.members ?? []).sort((a, b) => String(a.name).localeCompare(String(b.name)));
        return (
          members.map(({ name, isLearner }) => isLearner ?? name).join() === ordinals.map((i) => `etcd-${i}`).join()
        );
      }, `pod ${ordinal} lists ${count} voters`);
      const all = await this.#call<{ header: object; count: string }>(ordinal, "kv/range", {
        key: "AA==",
        range_end: "AA==",
      });
      assert.deepEqual([all.header !== undefined, Number(all.count ?? 0)], [true, this.#writes]);
    }
    const put = await this.#call<{ header: object }>(0, "kv/put", { key: btoa(`k${this.#writes++}`) });
    assert.ok(put.header !== undefined, JSON.stringify(put));
    return members.map(({ ID }) => ID);
  }
}

test("the members follow the pods through scaling, restarts and lost volumes", async (t) => {
  const pods = new Pods(t, await freePorts(t, 10));
  const start = (...ordinals: number[]) => Promise.all(ordinals.map((ordinal) => pods.start(ordinal)));
  // The stored format of a pod that is still waiting.
  mkdirSync(join(pods.volume(1), "member"), { recursive: true });
  writeFileSync(join(pods.volume(1), "member/pending-id"), "1f\n");
  await start(0, 1, 2);
  const three = await pods.settle(3);
  assert.equal(three[1], "31");
  assert.ok(!existsSync(join(pods.volume(1), "member/pending-id")));

  pods.replicas = 5;
  await start(3, 4);
  const five = await pods.settle(5);
  assert.deepEqual(five.slice(0, 3), three);

  // Pod 4 stops while Kubernetes is unreachable, so the leader has to remove it. Pod 3 leaves.
  pods.replicas = null;
  await pods.stop(4);
  pods.replicas = 3;
  await pods.stop(3);
  assert.deepEqual(await pods.settle(3), three);
  const isSetAside = (ordinal: number): boolean => existsSync(join(pods.volume(ordinal), "member.removed"));
  assert.deepEqual([3, 4].map(isSetAside), [true, false]);

  pods.replicas = 5;
  await start(3, 4);
  const again = await pods.settle(5);
  assert.equal(new Set([...five, ...again]).size, 7, "the old volumes come back as new members");
  await pods.until(() => ![3, 4].some(isSetAside), "the old data is deleted");

  // Scaling to 0 removes no member. Pod 0 then loses its volume, and starts before the others.
  pods.replicas = 0;
  await pods.stop(...ORDINALS);
  rmSync(pods.volume(0), { recursive: true });
  pods.replicas = 5;
  pods.log.length = 0;
  const waiting = start(0);
  await pods.until(() => pods.log.join().includes("no response from the pods with ordinals 1,2,3,4"), "pod 0 waits");
  await Promise.all([waiting, start(1, 2, 3, 4)]);
  const replaced = await pods.settle(5);
  assert.deepEqual(replaced.slice(1), again.slice(1));
  assert.notEqual(replaced[0], again[0]);
});

test("after a lost quorum, new pods join the one volume that is left", async (t) => {
  const pods = new Pods(t, await freePorts(t, 10));
  // A cluster that was created without --statefulset.
  const flags = [`--initial-cluster=${[0, 1, 2].map((ordinal) => `etcd-${ordinal}=${urlOf(ordinal)}`)}`];
  await Promise.all([0, 1, 2].map((ordinal) => pods.start(ordinal, flags)));
  const before = await pods.settle(3);
  await pods.stop(0, 1, 2);
  for (const ordinal of [0, 1]) rmSync(pods.volume(ordinal), { recursive: true });
  await pods.start(2, ["--force-new-cluster"]);
  await pods.stop(2);
  await Promise.all([0, 1, 2].map((ordinal) => pods.start(ordinal)));
  assert.deepEqual(
    (await pods.settle(3)).map((id) => before.includes(id)),
    [false, false, true],
  );
});

test("the replicas are read with the service account, and are unknown after any failure", async (t) => {
  const ca = issue("ca");
  let response: readonly [status: number, body: string] = [200, '{"spec":{"replicas":5}}'];
  const requests: string[] = [];
  const server = createServer(issue("api", { by: ca, hosts: ["127.0.0.1"] }), ({ url, headers }, reply) => {
    requests.push(`${url} ${headers.authorization}`);
    reply.writeHead(response[0]).end(response[1]);
  }).listen(0, "127.0.0.1");
  t.after(() => void server.close());
  await once(server, "listening");
  const account = temporaryFolder();
  const files = { "ca.crt": ca.cert, token: "secret", namespace: "space" };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(account, name), text);
  const port = String((server.address() as AddressInfo).port);
  const errors: string[] = [];
  const trace: Trace = { ...SILENT, warn: (_, fields) => void errors.push(String(fields?.["error"])) };
  const read = replicasReader(
    "etcd",
    trace,
    { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: port },
    account,
  );

  assert.equal(await read(), 5);
  assert.deepEqual(requests, ["/apis/apps/v1/namespaces/space/statefulsets/etcd Bearer secret"]);
  for (const [status, body, error] of [
    [403, "{}", /may not get the StatefulSet etcd/],
    [404, '{"spec":{"replicas":1}}', /status 404/],
    [200, '{"spec":{}}', /spec.replicas must be/],
    [200, '{"spec":{"replicas":3,"ordinals":{"start":2}}}', /ordinals.start must be 0/],
    [200, "<html>", /JSON/],
  ] as const) {
    response = [status, body];
    assert.deepEqual([await read(), await read()], [null, null]);
    assert.equal(errors.length, 1);
    assert.match(errors.pop() ?? "", error);
  }
  writeFileSync(join(account, "ca.crt"), issue("other").cert);
  const sent = requests.length;
  assert.deepEqual([await read(), requests.length], [null, sent], "an unverified server gets no token");
});
