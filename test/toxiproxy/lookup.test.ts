import assert from "node:assert/strict";
import { test } from "node:test";
import { sharing } from "../../src/toxiproxy/lookup.ts";

test("those who want one name at once share a question; another name, or a later wish, has its own", () => {
  const asked: [string, (address: string) => void][] = [];
  const lookup = sharing((host, _, answer) => asked.push([host, (address) => answer(null, address, 4)]));
  const told: unknown[] = [];
  const want = (host: string): void => lookup(host, {}, (_, address) => told.push(address));
  for (const host of ["down", "down", "up"]) want(host);
  asked[1]?.[1]("127.0.0.2");
  asked[0]?.[1]("127.0.0.3");
  want("down");
  assert.deepEqual(told, ["127.0.0.2", "127.0.0.3", "127.0.0.3"]);
  assert.deepEqual(
    asked.map(([host]) => host),
    ["down", "up", "down"],
  );
});
