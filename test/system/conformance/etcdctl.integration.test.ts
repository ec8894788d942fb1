/**
 * Runs Go's etcdctl against etcd-ts. Each test also runs against Go etcd, if installed, which validates the test
 * itself.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { type TestContext, test } from "node:test";
import {
  eventually,
  freePorts,
  isInstalled,
  type ServerKind,
  ServerProcess,
  whyUnavailable,
} from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";

const missing = isInstalled("etcdctl") ? null : "etcdctl is not installed (Debian package etcd-client)";
const ENVIRONMENT = { ...process.env, ETCDCTL_API: "3" };

interface CommandResult {
  readonly exit: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

class Etcdctl {
  readonly endpoint: string;

  constructor(endpoint: string) {
    this.endpoint = endpoint;
  }

  try(args: readonly string[], stdin = ""): CommandResult {
    const all = [`--endpoints=${this.endpoint}`, "--command-timeout=10s", ...args];
    const ran = spawnSync("etcdctl", all, { input: stdin, env: ENVIRONMENT, encoding: "utf8", timeout: 20_000 });
    return { exit: ran.status, stdout: ran.stdout, stderr: ran.stderr };
  }

  run(args: readonly string[], stdin = ""): string {
    const { exit, stdout, stderr } = this.try(args, stdin);
    assert.equal(exit, 0, `etcdctl ${args.join(" ")}: ${stderr}`);
    return stdout;
  }
}

async function serverOf(context: TestContext, kind: ServerKind): Promise<Etcdctl> {
  const [clientPort] = (await freePorts(context, 1)) as [number];
  const advertised = { advertisePeerUrl: "http://127.0.0.1:33800", advertiseClientUrl: "http://127.0.0.1:33790" };
  const server = new ServerProcess(context, { kind, clientPort, ...advertised });
  server.start();
  await server.ready();
  return new Etcdctl(server.endpoint);
}

/** Defines a test for both etcd-ts and Go etcd. It is skipped, with the reason, if a program is not installed. */
function conformance(title: string, run: (etcdctl: Etcdctl, context: TestContext) => Promise<void> | void): void {
  for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const) {
    test(`${kind}: ${title}`, { skip: missing ?? whyUnavailable(kind) ?? false }, async (context) => {
      await run(await serverOf(context, kind), context);
    });
  }
}

conformance("put, get and del", (etcdctl) => {
  assert.equal(etcdctl.run(["put", "foo", "bar"]), "OK\n");
  assert.equal(etcdctl.run(["put", "--prev-kv", "foo", "bar2"]), "OK\nfoo\nbar\n");
  etcdctl.run(["put", "foo1", "x"]);
  assert.equal(etcdctl.run(["get", "--prefix", "foo"]), "foo\nbar2\nfoo1\nx\n");
  assert.equal(etcdctl.run(["get", "--prefix", "foo", "--limit=1", "--consistency=s"]), "foo\nbar2\n");
  assert.equal(etcdctl.run(["get", "foo", "--rev=2"]), "foo\nbar\n");
  assert.equal(etcdctl.run(["get", "nothing"]), "");
  assert.equal(etcdctl.run(["del", "--prefix", "--prev-kv", "foo"]), "2\nfoo\nbar2\nfoo1\nx\n");
  assert.equal(etcdctl.run(["get", "--prefix", "foo"]), "");
});

conformance("a transaction takes the branch its compares choose", (etcdctl) => {
  etcdctl.run(["put", "k", "1"]);
  const script = 'value("k") = "1"\n\nput k "2"\nget k\n\nput k "other"\n\n';
  assert.equal(etcdctl.run(["txn"], script), "SUCCESS\n\nOK\n\nk\n2\n");
  assert.equal(etcdctl.run(["txn"], script), "FAILURE\n\nOK\n");
  assert.equal(etcdctl.run(["get", "k"]), "k\nother\n");
});

conformance("a large value round-trips, and an oversized one is rejected", (etcdctl) => {
  const value = "x".repeat(1_000_000);
  etcdctl.run(["put", "large"], value);
  assert.equal(etcdctl.run(["get", "large", "--print-value-only"]), `${value}\n`);
  const refused = etcdctl.try(["put", "larger"], "x".repeat(1_600_000));
  assert.equal(refused.exit, 1);
  assert.match(refused.stderr, /etcdserver: request is too large/);
});

conformance("errors have etcd's messages", (etcdctl) => {
  assert.match(etcdctl.try(["put", "", "v"]).stderr, /etcdserver: key is not provided/);
  assert.match(etcdctl.try(["get", "k", "--rev=1000"]).stderr, /required revision is a future revision/);
  assert.match(etcdctl.try(["put", "k", "v", "--lease=1234"]).stderr, /requested lease not found/);
  assert.match(etcdctl.try(["put", "k", "--ignore-value"]).stderr, /etcdserver: key not found/);
  assert.match(etcdctl.try(["txn"], '\nput k "1"\nput k "2"\n\n\n').stderr, /duplicate key given in txn request/);
});

conformance("a watch delivers past and then new events, in order", async (etcdctl, context) => {
  etcdctl.run(["put", "w/a", "1"]);
  etcdctl.run(["put", "other", "1"]);
  const args = [`--endpoints=${etcdctl.endpoint}`, "watch", "--prefix", "w/", "--rev=2"];
  const watcher = spawn("etcdctl", args, { env: ENVIRONMENT, stdio: ["ignore", "pipe", "inherit"] });
  context.after(() => watcher.kill("SIGKILL"));
  let seen = "";
  watcher.stdout.on("data", (bytes: Buffer) => {
    seen += bytes.toString();
  });
  await eventually(() => seen === "PUT\nw/a\n1\n", "the past event");
  etcdctl.run(["put", "w/b", "2"]);
  etcdctl.run(["put", "other", "2"]);
  etcdctl.run(["del", "w/a"]);
  await eventually(() => seen.length >= "PUT\nw/a\n1\nPUT\nw/b\n2\nDELETE\nw/a\n\n".length, "the later events");
  assert.equal(seen, "PUT\nw/a\n1\nPUT\nw/b\n2\nDELETE\nw/a\n\n");
});

conformance("member list shows the id that etcd would compute, and status and health work", (etcdctl) => {
  const listed = "80961833613b81b4, started, n1, http://127.0.0.1:33800, http://127.0.0.1:33790, false\n";
  assert.equal(etcdctl.run(["member", "list"]), listed);
  const [status] = JSON.parse(etcdctl.run(["endpoint", "status", "-w", "json"])) as [
    { Status: Record<string, unknown> },
  ];
  const id = JSON.parse(etcdctl.run(["member", "list", "-w", "json"])).header.member_id;
  assert.equal(status.Status["leader"], id);
  assert.match(etcdctl.try(["endpoint", "health"]).stderr, /is healthy: successfully committed proposal/);
});
