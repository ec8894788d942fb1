/** Abbreviated command names resolve as they do in Go's etcdctl. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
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
  const { stdout } = await etcdctl("127.0.0.1:1", [...words, "--help"]);
  return /^Usage: etcdctl ([a-z- ]+?) [[<]/.exec(stdout)?.[1] ?? null;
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

const found = spawnSync("etcdctl", ["version"], {
  encoding: "utf8",
  env: { PATH: process.env["PATH"], ETCDCTL_API: "3" },
});
const skip = /^API version: 3\.4$/m.test(found.stdout ?? "") ? false : "no etcdctl 3.4 is installed";

test("every prefix resolves to the same command as in Go's etcdctl", { skip }, async () => {
  for (const words of WORDS) {
    const { stdout } = spawnSync("etcdctl", [...words, "--help"], { encoding: "utf8" });
    // Go's help usually omits the group's name.
    const theirs = /^NAME:\n\t(?:[a-z]+ )?([a-z-]+) - /.exec(stdout)?.[1] ?? null;
    assert.equal((await meaning(words))?.split(" ").at(-1) ?? null, theirs, words.join(" "));
  }
});
