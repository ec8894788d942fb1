import assert from "node:assert/strict";
import { test } from "node:test";
import { clientPicker } from "../../../src/harness/load/clients.ts";
import type { Connection } from "../../../src/harness/load/link.ts";

test("a spare is asked while it answers; a founder that does not answer keeps its turn", () => {
  const spare: { connection: Connection | null } = { connection: null };
  const clients = ["n1", "n2", "n3"].map((member) => ({
    member,
    isOfSpare: member === "n3",
    link: member === "n3" ? spare : { connection: null },
  }));
  const turns = (ask: "any" | "leader" | "follower", leader: string | null): string =>
    [0, 1, 2, 3, 4, 5].map((place) => clientPicker(clients, { ask }, leader)(0, place)).join("");
  assert.deepEqual(
    [turns("any", null), turns("follower", "n1"), turns("leader", "n3")],
    ["010011", "111111", "222222"],
  );
  spare.connection = {} as Connection;
  assert.deepEqual(
    [turns("any", null), turns("follower", "n1"), turns("leader", null)],
    ["012012", "121212", "012012"],
  );
});
