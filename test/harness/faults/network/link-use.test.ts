/** Why a network fault does not count if the store has not used its links. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { whyAvoided } from "../../../../src/harness/faults/network/link-use.ts";

test("a direct connection is named, with the advice that fits the way of dialling", async () => {
  const link = { from: "n1", to: "n2" };
  const whyNot = (role?: object) =>
    whyAvoided([link], { directConnections: async () => [link], builds: { initial: { role } } });
  const direct = "n1 is connected to n2 directly, so the members avoid its proxies";
  const advice = "they must dial their peers at the addresses that faultline gives them";
  assert.equal(await whyNot(), `${direct}; ${advice}`);
  assert.equal(await whyNot({}), `${direct}; ${advice}, or have \`peerDialing: redirect\``);
  assert.equal(
    await whyNot({ isRedirected: true }),
    `${direct}; only TCP to a peer's {peer} or {client} is redirected, and only from processes that keep their primary group`,
  );
});
