/** No check of the catalogue passes if it has examined nothing, or has recognized none of the responses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CHECK_KINDS } from "../../../src/harness/checks/catalogue.ts";
import { FINAL_PHASE } from "../../../src/harness/model/history.ts";
import { V2_OPERATION } from "../../../src/harness/model/v2-register.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkOne, type PartialHistory } from "./check-one.ts";

const header = { members: ["n1", "n2"] };
const SENT = { member: "n1", startNs: 1e6, endNs: 2e6 };

/** What the harness itself observes after any load on a healthy cluster. */
const SETTLED = [
  { kind: "converged", converged: true, revisions: { n1: 1, n2: 1 } },
  { kind: "watchers-waited", caughtUp: true },
  { kind: "observed", check: "hashes", members: { n1: "a, never compacted", n2: "a, never compacted" }, text: "" },
  { kind: "observed", check: "auth", members: { n1: "refused", n2: "refused" }, text: "" },
].map((event) => ({ ...event, atNs: 9e6 }));

/** One request of each kind of record, all with the same error that etcd does not have. */
function unrecognized(kind: "failed" | "unknown"): PartialHistory {
  const outcome = { kind, reason: "aborted: try another day" };
  const { operations } = new HistoryBuilder()
    .put("k", "1", kind, { at: [1, 2] })
    .get("k", null, kind, { at: [3, 4] })
    .get("k", null, kind, { at: [5, 6], serializable: true });
  const v2 = (request: object) => ({
    client: 0,
    member: "n1",
    key: "k",
    request,
    outcome: { ...outcome, kind: "unknown" },
  });
  return {
    events: SETTLED,
    operations: operations.map((operation) => ({ ...operation, outcome })),
    calls: [{ ...SENT, type: "call", client: 1, request: { kind: "range", key: "a", rangeEnd: "z" }, outcome }],
    leases: ["grant", "keepalive", "revoke"].map((action) => ({ ...SENT, type: "lease", lease: "1", action, outcome })),
    locks: ["lock", "line"].map((action) => ({ ...SENT, type: "lock", name: "l", lease: "1", action, outcome })),
    custom: [v2({ kind: "write", value: "1" }), v2({ kind: "read", mode: "quorum" })].map((data) => ({
      ...SENT,
      type: "custom",
      name: V2_OPERATION,
      data,
    })),
  };
}

const HISTORIES: Readonly<Record<string, PartialHistory>> = {
  "no record": {},
  "only what the harness does after the load": {
    events: SETTLED,
    operations: new HistoryBuilder().get("k", null, 1, { at: [10, 11], phase: FINAL_PHASE }).operations,
  },
  "a watcher without events": { events: SETTLED, watchers: new HistoryBuilder().opened(0, 1, 0).watchers },
  "unrecognized refusals": unrecognized("failed"),
  "unrecognized errors of unknown outcome": unrecognized("unknown"),
};

/** An application to which every check applies. */
const APP = {
  name: "app",
  command: ["app"],
  count: 2,
  restart: "never",
  leads: { from: "leading", token: "token", outputDelayMs: 0 },
  view: { prefix: "k/", withinMs: 1000 },
  verify: ["verify"],
};
const APP_RECORDS = [[], [{ kind: "ended", app: APP.name, atNs: 9e6, omitted: 0 }]];

for (const { name } of CHECK_KINDS)
  test(`${name} is inconclusive without evidence`, () => {
    for (const [what, history] of Object.entries(HISTORIES))
      for (const records of APP_RECORDS) {
        const apps = { planned: [APP], records, hostStalls: [] };
        const { verdict, cause, summary } = checkOne(name, { header, ...history }, { apps });
        assert.deepEqual([verdict, cause], ["unknown", "nothing-to-check"], `${what}: ${summary}`);
      }
  });

test("a plugin's check passes only with a positive count", () => {
  const verdicts = [1, 0, -1, Number.NaN].map((checked) => {
    const kinds = [{ name: "own", label: "Own", check: () => ({ checked, findings: [] }) }];
    return checkOne("own", {}, { kinds }).verdict;
  });
  assert.deepEqual(verdicts, ["valid", "unknown", "unknown", "unknown"]);
});
