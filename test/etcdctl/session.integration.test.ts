/** One session gives the output and revisions of Go's etcdctl on Go etcd, whichever of the two is replaced by ours. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { splitWords } from "../../src/etcdctl/txn-parse.ts";
import type { ServerKind } from "../support/etcd-server.ts";
import { NEWEST_ETCDCTL } from "../support/etcd-tools.ts";
import { startWithFixedIds } from "./fixed-ids.ts";
import { goEtcdctl, NO_GO_ETCDCTL } from "./go-etcdctl.ts";
import { etcdctl, type Result } from "./world.ts";

const SESSION: readonly { readonly line: string; readonly stdin?: string }[] = [
  { line: "get foo" },
  { line: "get foo -w json" },
  { line: "get foo -w fields" },
  { line: "put foo bar" },
  { line: "put foo bar2 -w json" },
  { line: "put foo1 v1 -w fields" },
  { line: "put foo1 v1b" },
  { line: "put foo2 v2" },
  { line: "put --prev-kv foo bar3" },
  { line: "put --prev-kv foo bar4 -w json" },
  { line: "put --prev-kv foo bar5 -w fields" },
  { line: "put stdinkey", stdin: "from stdin\n" },
  { line: "put --ignore-value foo" },
  { line: "put --ignore-value nokey" },
  { line: "put --ignore-value foo xyz" },
  { line: "put --ignore-lease nokey v" },
  { line: "put foo bar --lease=7587869a3a5a0001" },
  { line: "put foo bar --lease=zz" },
  { line: "put '' v" },
  { line: "put" },
  { line: "get foo" },
  { line: "get foo --print-value-only" },
  { line: "get foo --hex" },
  { line: "get foo -w json" },
  { line: "get foo -w fields" },
  { line: "get foo -w table" },
  { line: "get foo --prefix" },
  { line: "get foo --prefix --limit=2 -w json" },
  { line: "get foo --prefix --order=DESCEND" },
  { line: "get foo --prefix --sort-by=MODIFY --order=DESCEND" },
  { line: "get foo --sort-by=BOGUS" },
  { line: "get foo --prefix --keys-only" },
  { line: "get foo --prefix --keys-only -w json" },
  { line: "get foo1 --from-key --keys-only" },
  { line: "get foo foo2 --keys-only" },
  { line: "get foo --prefix --from-key" },
  { line: "get foo --rev=2" },
  { line: "get foo --rev=99999" },
  { line: "get foo --consistency=s" },
  { line: "get foo --consistency=x" },
  { line: "get ''" },
  { line: "del foo1" },
  { line: "del nothere" },
  { line: "del nothere -w json" },
  { line: "del --prefix --prev-kv foo" },
  { line: "del stdinkey --prev-kv -w json" },
  { line: "del stdinkey -w fields" },
  { line: "put k1 a" },
  { line: "put k2 b" },
  { line: "put k3 c" },
  {
    line: "txn",
    stdin: 'value("k1") = "a"\nversion("k2") > "0"\n\nput r1 "succ"\nget k1\ndel k3\n\nput r1 "fail"\n\n',
  },
  { line: "txn", stdin: 'mod("k1") = "1"\n\nput r1 "succ"\n\nget k1\nget k2\n\n' },
  { line: "txn -w json", stdin: 'create("k1") > "0"\n\nput r2 "x"\nget r2\n\n' },
  { line: "txn -w fields", stdin: 'create("k1") > "0"\n\nget k1\n\n' },
  { line: "txn", stdin: "\n\nput d1 1\nput d1 2\n\n" },
  { line: "txn", stdin: 'bogus("k1") = "1"\n\n' },
  { line: "member list" },
  { line: "member list -w json" },
  { line: "member list -w fields" },
  { line: "member list -w table" },
];

/** Masks the Raft term, which depends on how many elections the member needed. */
const mask = (text: string): string => text.replace(/("raft_term":|"RaftTerm" : )\d+/, "$1T");

/** Runs the session on a new server, and returns each line with its result. */
async function runSession(
  context: TestContext,
  client: typeof goEtcdctl,
  kind: ServerKind,
): Promise<readonly Result[]> {
  const { endpoint } = await startWithFixedIds(context, kind, [], NEWEST_ETCDCTL.server);
  const results = [];
  for (const { line, stdin } of SESSION) {
    const result = await client(endpoint, splitWords(line), stdin);
    results.push({ line, ...result, stdout: mask(result.stdout) });
  }
  return results;
}

test("a session prints what Go's etcdctl prints on Go etcd, byte for byte", {
  skip: NO_GO_ETCDCTL,
}, async (context) => {
  const expected = await runSession(context, goEtcdctl, "etcd");
  assert.deepEqual(new Set(expected.map(({ exit }) => exit)), new Set([0, 1, 3, 4, 128]));
  for (const [title, client, kind] of [
    ["etcdctl-ts on Go etcd", etcdctl, "etcd"],
    ["etcdctl-ts on etcd-ts", etcdctl, "etcd-ts"],
    ["Go's etcdctl on etcd-ts", goEtcdctl, "etcd-ts"],
  ] as const)
    await context.test(title, async (subtest) => assert.deepEqual(await runSession(subtest, client, kind), expected));
});
