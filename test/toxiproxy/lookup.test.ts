/** Deduplication of DNS lookups. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { deduplicated } from "../../src/toxiproxy/lookup.ts";

test("concurrent lookups of one name share a call; other names and later lookups do not", () => {
  const calls: [string, (address: string) => void][] = [];
  const lookup = deduplicated((host, _, callback) => calls.push([host, (address) => callback(null, address, 4)]));
  const results: unknown[] = [];
  const resolve = (host: string): void => lookup(host, {}, (_, address) => results.push(address));
  for (const host of ["down", "down", "up"]) resolve(host);
  calls[1]?.[1]("127.0.0.2");
  calls[0]?.[1]("127.0.0.3");
  resolve("down");
  assert.deepEqual(results, ["127.0.0.2", "127.0.0.3", "127.0.0.3"]);
  assert.deepEqual(
    calls.map(([host]) => host),
    ["down", "up", "down"],
  );
});
