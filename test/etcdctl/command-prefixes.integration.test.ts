/** Abbreviated command names resolve as they do in Go's etcdctl. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { goEtcdctl, NO_GO_ETCDCTL } from "./go-etcdctl.ts";
import { etcdctl } from "./world.ts";

const GROUPS: Readonly<Record<string, readonly string[]>> = {
  "": "alarm compaction defrag del endpoint get help lease member move-leader put snapshot txn version watch".split(
    " ",
  ),
  alarm: ["disarm", "list"],
  endpoint: ["hashkv", "health", "status"],
  lease: ["grant", "keep-alive", "list", "revoke", "timetolive"],
  member: ["add", "list", "promote", "remove", "update"],
  snapshot: ["save", "status"],
};
/** Every prefix of every command name, preceded by its group. */
const WORDS: readonly (readonly string[])[] = Object.entries(GROUPS).flatMap(([group, names]) => {
  const prefixes = new Set(names.flatMap((name) => Array.from(name, (_, i) => name.slice(0, i + 1))));
  return [...prefixes].map((word) => [...(group === "" ? [] : [group]), word]);
});

/** The command that the words resolve to; only the group if the last word is ambiguous, and null if nothing matches. */
async function meaning(words: readonly string[]): Promise<string | null> {
  return commandOf((await etcdctl("127.0.0.1:1", [...words, "--help"])).stdout);
}

function commandOf(help: string): string | null {
  return /^Usage:\s+etcdctl ([a-z- ]+?)( [[<]|$)/m.exec(help)?.[1] ?? null;
}

test("an unambiguous prefix selects its command, at every level", async () => {
  const meanings = {
    compact: "compaction",
    a: null,
    c: null,
    de: null,
    def: "defrag",
    e: null,
    en: "endpoint",
    l: null,
  };
  for (const [word, command] of Object.entries(meanings)) assert.equal(await meaning([word]), command, word);
  assert.equal(await meaning(["end", "st"]), "endpoint status");
  assert.equal(await meaning(["end", "h"]), "endpoint");
  const unknown = await etcdctl("127.0.0.1:1", ["comp", "5"]);
  assert.deepEqual([unknown.exit, unknown.stderr.split("\n")[0]], [1, 'Error: unknown command "comp" for "etcdctl"']);
  assert.deepEqual(await etcdctl("127.0.0.1:1", ["h", "compact"]), await etcdctl("127.0.0.1:1", ["compaction", "-h"]));
  assert.doesNotMatch((await etcdctl("127.0.0.1:1", ["--help"])).stdout, /\|/);
});

test("every prefix resolves to the same command as in Go's etcdctl", { skip: NO_GO_ETCDCTL }, async () => {
  for (const words of WORDS) {
    const theirs = commandOf((await goEtcdctl("127.0.0.1:1", [...words, "--help"])).stdout);
    const line = words.join(" ");
    // Go has moved `snapshot status` to etcdutl, so only our command has two subcommands that begin with "s".
    const expected = line === "snapshot s" ? "snapshot" : line.startsWith("snapshot st") ? "snapshot status" : theirs;
    assert.equal(await meaning(words), expected, line);
  }
});
