/** A short run of the v2 differential test against Go etcd, and `ETCDCTL_API=2 etcdctl` on both servers. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, describe, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { isInstalled, whyUnavailable } from "../../support/etcd-server.ts";
import { Cleanups } from "../../support/owner.ts";
import { startV2, type V2Request, type V2Server } from "./client.ts";
import { Comparison } from "./compare.ts";

const ROUNDS = 4;
const COMMANDS = [
  "set /app/a one",
  "set /app/a two --swap-with-value zero",
  "set /app/a two --swap-with-value one",
  "mk /app/a three",
  "mk --in-order /app/queue job",
  "update /app/a four",
  "mkdir /app/empty",
  "updatedir /app/empty --ttl 1000",
  "-o json get --quorum /app/a",
  "ls --recursive --sort -p /",
  "watch --recursive --after-index 5 /app",
  "rmdir /app",
  "rm /app/a --with-index 1",
  "rm --recursive /app",
  "get /app/a",
  "member list",
  "cluster-health",
];

/** Replaces what identifies a server: ids and ports. */
function anonymous(text: string): string {
  return text.replace(/\b[0-9a-f]{12,16}\b/g, "ID").replace(/127\.0\.0\.1:\d+/g, "HOST");
}

function etcdctl({ server }: V2Server, command: string): Promise<string> {
  const options = { env: { ...process.env, ETCDCTL_API: "2" }, timeout: 30_000 };
  const args = ["--endpoints", server.clientUrl, "--timeout=20s", "--total-timeout=20s", ...command.split(" ")];
  return new Promise((resolve) => {
    execFile("etcdctl", args, options, (error, out, err) => resolve(anonymous(`${error?.code ?? 0} ${out}${err}`)));
  });
}

/** Replaces each value by its type, and each member id by "ID". */
function shapeOf(body: string): unknown {
  return JSON.parse(anonymous(body), (_, value: unknown) => (typeof value === "object" ? value : typeof value));
}

describe("etcd-ts and Go etcd", { skip: whyUnavailable("etcd") ?? false }, () => {
  const owner = new Cleanups();
  let servers: readonly [V2Server, V2Server];
  before(async () => {
    servers = await Promise.all([startV2(owner, "etcd-ts"), startV2(owner, "etcd")]);
  });
  after(() => owner.run());

  test("give etcdctl the same output", { skip: !isInstalled("etcdctl") && "no etcdctl on the PATH" }, async () => {
    const codes = new Set<string>();
    for (const command of COMMANDS) {
      const [ours = "", theirs] = await Promise.all(servers.map((server) => etcdctl(server, command)));
      assert.equal(ours, theirs, command);
      codes.add(ours.split(" ")[0] ?? "");
    }
    assert.deepEqual([...codes], ["0", "4"]);
  });

  test("respond alike to random requests on keys", async () => {
    const comparison = new Comparison([servers[0].client, servers[1].client], new Prng(1));
    for (let round = 0; round < ROUNDS; round++) await comparison.round(round === 0);
    await comparison.flood();
    const actions = ["get", "set", "create", "update", "compareAndSwap", "delete", "compareAndDelete", "expire"];
    const errors = [100, 101, 102, 104, 105, 107, 108, 201, 202, 203, 209, 210, 211, 212, 401].map(String);
    const missing = [...actions, ...errors, "redirect", "wait set", "wait delete"].filter(
      (k) => !comparison.seen.has(k),
    );
    assert.deepEqual(missing, []);
  });

  test("respond alike on members and statistics", async () => {
    const type = "application/json";
    const requestsFor = (id: string, url: string): readonly V2Request[] => [
      ...["members", "members/", "members/leader", `members/${id}`, "machines"].map((path) => ({
        method: "GET",
        path,
      })),
      ...["stats/self", "stats/leader", "stats/store", "stats/other"].map((path) => ({ method: "GET", path })),
      ...["stats/self", "machines", "members"].map((path) => ({ method: "POST", path })),
      ...["{", "{}", '{"peerURLs":["x"]}'].map((body) => ({ method: "POST", path: "members", body, type })),
      ...["members", "members/xyz", "members/123"].map((path) => ({ method: "DELETE", path })),
      { method: "POST", path: "members", body: `{"peerURLs":["${url}"]}`, type },
      { method: "PUT", path: "members/123", body: `{"peerURLs":["${url}"]}`, type },
      { method: "PUT", path: `members/${id}`, body: `{"peerurls":["${url}"]}`, type },
    ];
    const [ours, theirs] = await Promise.all(
      servers.map(async ({ client }) => {
        const { id, peerURLs } = JSON.parse((await client.get("/v2/members/leader")).body);
        const seen: unknown[] = [];
        for (const request of requestsFor(id, peerURLs[0])) {
          // Go etcd drops a membership change that it gets before Raft knows that the last one was applied.
          await client.get("/v2/keys?quorum=true");
          const { status, headers, body } = await client.send({ ...request, path: `/v2/${request.path}` });
          const content = headers["content-type"] === type ? shapeOf(body) : anonymous(body);
          seen.push([anonymous(`${request.method} ${request.path}`), status, content]);
        }
        return seen;
      }),
    );
    assert.deepEqual(ours, theirs);
  });
});
