/** How images of etcd-ts are written, and which of their programs is taken for the server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { canReplace } from "../../../src/harness/metrics/trends/successions.ts";
import { formatTarget, parseTarget, whyNotTarget } from "../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { describeTarget } from "../../../src/harness/targets/resolve.ts";
import { TargetError } from "../../../src/harness/targets/target.ts";

const ETCD_TS = "etcd Version: 3.7.1\nAPI Version: 3.7.0\nNode Version: v20.20.2\n";
const GO_ETCD = "etcd Version: 3.7.1\nGit SHA: 5400cdc\nGo Version: go1.23.11\n";
let images = 0;

/** Finds the members' image, whose reference here is its entry point. `outputs` has what each command prints. */
function find(store: string, entrypoint: string[], defaultCommand: string[], outputs: Record<string, string | Error>) {
  const image = {
    content: ["layer"],
    entrypoint,
    defaultCommand,
    async outputOf(command: string[]) {
      const output = outputs[command.slice(0, -1).join(" ")] ?? null;
      if (output instanceof Error) throw output;
      return output;
    },
    asMember: async (_: string, server: string[]) => server.join(" "),
  };
  const target = parseTarget(`${store}@image:team/store:${++images}`, TARGET_KINDS);
  return describeTarget(target, TARGET_KINDS).image({}, { fromEngine: async () => image });
}

test("an image of etcd-ts is a target of its own kind", () => {
  const target = parseTarget("ts@image:team/etcd:v1", TARGET_KINDS);
  assert.deepEqual(target, { kind: "ts", source: { kind: "image", reference: "team/etcd:v1" } });
  assert.equal(formatTarget(target, TARGET_KINDS), "ts@image:team/etcd:v1");
  assert.deepEqual(describeTarget(target, TARGET_KINDS).knownIssues, []);
  assert.match(whyNotTarget("ts@image:a b", TARGET_KINDS), /must name an image, as in ts@image:NAME:TAG/);
  assert.match(whyNotTarget("ts@image:a+race", TARGET_KINDS), /only Go etcd has a race detector/);
  assert.equal(canReplace("ts@image:a:monday", "ts@image:a:tuesday"), true);
  assert.equal(canReplace("ts@image:a:monday", "etcd@image:a:tuesday"), false);
});

test("the server is what the image starts, without the flags of its command", async () => {
  const beside = { "/usr/local/bin/etcd": ETCD_TS };
  const plain = await find("ts", ["node", "main.js"], ["--name=a"], { ...beside, "node main.js": ETCD_TS });
  assert.equal(plain.image, "node main.js");
  const outputs = { ...beside, "start.sh": "v24.1.0\n", "start.sh etcd": ETCD_TS, "start.sh etcd --name a": ETCD_TS };
  const wrapped = await find("ts", ["start.sh"], ["etcd", "--name", "a"], outputs);
  assert.equal(wrapped.image, "start.sh etcd");
  assert.notEqual(wrapped.identity.hash, plain.identity.hash);
  const shell = await find("ts", [], ["/bin/sh", "-c", "etcd"], { ...beside, "/bin/sh -c etcd": new Error("hangs") });
  assert.equal(shell.image, "/usr/local/bin/etcd");
});

test("an image that starts no server is refused, even if it holds one", async () => {
  const broken = { "node main.js": new TargetError("exits with code 1"), "etcd-ts": ETCD_TS };
  await assert.rejects(find("ts", ["node", "main.js"], [], broken), /exits with code 1/);
  await assert.rejects(find("ts", [], ["bash"], { bash: "5.2", "etcd-ts": ETCD_TS }), /does not start etcd-ts/);
});

test("an image of the other store is refused with the right target", async () => {
  for (const program of ["/usr/local/bin/etcd", "etcd-ts"])
    await assert.rejects(find("etcd", [], [], { [program]: ETCD_TS }), /not Go etcd: name it as ts@image:team\/store:/);
  const official = { "/usr/local/bin/etcd": GO_ETCD };
  await assert.rejects(find("ts", [], [], official), /not etcd-ts: name it as etcd@image:team\/store:/);
  const fork = await find("etcd", [], [], { "/usr/local/bin/etcd": "etcd Version: 3.5.9-fork\n", "etcd-ts": ETCD_TS });
  assert.match(fork.label, /^etcd 3\.5\.9-fork /);
});
