/** Tests which client sends each operation. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clientPicker } from "../../../src/harness/load/clients.ts";
import type { Connection } from "../../../src/harness/load/link.ts";

test("a spare gets requests only while it is connected; a disconnected initial member keeps its share", () => {
  const spare: { connection: Connection | null } = { connection: null };
  const clients = ["n1", "n2", "n3"].map((member) => ({
    member,
    isLasting: () => member !== "n3",
    isDrained: () => false,
    link: member === "n3" ? spare : { connection: null },
  }));
  const picks = (via: "any" | "leader" | "follower", leader: string | null): string =>
    [0, 1, 2, 3, 4, 5].map((sequence) => clientPicker(clients, { via }, leader)(0, sequence)).join("");
  assert.deepEqual(
    [picks("any", null), picks("follower", "n1"), picks("leader", "n3")],
    ["010011", "111111", "010101"],
  );
  spare.connection = {} as Connection;
  assert.deepEqual(
    [picks("any", null), picks("follower", "n1"), picks("leader", null)],
    ["012012", "121212", "012012"],
  );
});
