/** Tests which members the name of a link selects, if its ends are roles, members or sites. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { namedLink } from "../../../../src/harness/faults/network/named-link.ts";
import { memberNames } from "../../../../src/harness/model/plan.ts";

/** With five members, n1 and n4 are in east, n2 and n5 in west, and n3 is in north. */
const SITES = ["east", "west", "north"];

/** n1 leads at the first reading, and n2 at every later one. */
function resolve(link: string, { members = 3, seed = 1, sites = SITES, down = "", hasLeader = true } = {}) {
  let readings = 0;
  const cluster = {
    members: memberNames(members).map((name) => ({ name, pid: name === down ? null : 1 })),
    spares: [],
    leader: async () => (hasLeader ? { member: readings++ === 0 ? "n1" : "n2", term: readings } : null),
  };
  const interrupted = hasLeader ? new AbortController().signal : AbortSignal.abort();
  const context = { cluster, prng: new Prng(seed), interrupted, triggerMember: "n3", topology: { sites, rttMs: 1 } };
  return namedLink(link, context as unknown as Parameters<typeof namedLink>[1]);
}

/** The descriptions that twenty seeds give. */
async function choicesOf(link: string, options: Parameters<typeof resolve>[1] = {}): Promise<readonly string[]> {
  const links = await Promise.all(Array.from({ length: 20 }, (_, seed) => resolve(link, { ...options, seed })));
  return [...new Set(links.map(({ texts }) => texts.join(" / ")))].sort();
}

test("the roles of both ends are those of one moment, and the description names the members", async () => {
  assert.deepEqual(await choicesOf("leader/follower"), ["leader n1 / follower n2", "leader n1 / follower n3"]);
  assert.deepEqual(await choicesOf("follower/follower"), ["follower n2 / follower n3", "follower n3 / follower n2"]);
  assert.deepEqual(await resolve("follower/leader", { down: "n2" }), {
    members: ["n1", "n3"],
    pairs: [
      ["n3", "n1"],
      ["n1", "n3"],
    ],
    texts: ["follower n3", "leader n1"],
  });
});

test("a follower is chosen outside the other end", async () => {
  assert.deepEqual(await choicesOf("follower/n2"), ["follower n3 / n2"]);
  assert.deepEqual(await choicesOf("follower/trigger"), ["follower n2 / member n3"]);
  assert.deepEqual(await choicesOf("west/follower", { members: 5 }), ["west / follower n3", "west / follower n4"]);
});

test("a leader in the site at the other end is joined to the rest of that site", async () => {
  assert.deepEqual((await resolve("leader/east", { members: 5 })).pairs.map(String), ["n1,n4", "n4,n1"]);
});

test("a link whose ends turn out to be one member is refused", async () => {
  await assert.rejects(resolve("leader/n1"), /n1 is at both ends of leader\/n1/);
  await assert.rejects(resolve("east/leader"), /n1 is at both ends/);
  await assert.rejects(resolve("follower/follower", { members: 2 }), /n2 is at both ends/);
});

test("only a role needs a leader, and a site with the name of a role stays a site", async () => {
  await assert.rejects(resolve("n2/follower", { hasLeader: false }), /cannot choose the follower: there is no leader/);
  const { members, texts } = await resolve("leader/n1", { hasLeader: false, sites: ["east", "leader", "west"] });
  assert.deepEqual({ members, texts }, { members: ["n1", "n2"], texts: ["leader", "n1"] });
});
