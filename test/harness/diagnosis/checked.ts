/** Symptoms for a diagnosis as the real checks report them. All times are in seconds. */
import assert from "node:assert/strict";
import { WHOLE_HISTORY } from "../../../src/harness/checks/epochs/epoch.ts";
import { checkMetadata } from "../../../src/harness/checks/metadata.ts";
import { DEADLINE_REASON } from "../../../src/harness/model/history.ts";
import { evidenceOf, INTERNAL, MEMBERS, S, type Scenario } from "../checks/liveness/scenario.ts";
import type { Part } from "./runs.ts";

export function outageIn(scenario: Scenario): Part {
  const outage = evidenceOf(scenario).find(({ kind }) => kind === "liveness");
  assert.ok(outage, "the scenario fails the liveness check");
  return { outage };
}

/** The recovery probe failed for ten seconds. */
export function unrecovered(shape: string, { members = ["n1"], reason = INTERNAL, since = 5 } = {}): Part {
  const failures = members.map((member) => ({ shape, member, reason }));
  const times = { startNs: since * S, atNs: (since + 10) * S };
  return outageIn({ events: [{ kind: "recovery-probed", ...times, members: MEMBERS, shapes: [shape], failures }] });
}

/** These members served no reads or no writes after the load. */
export function unserved(lacks: Readonly<Record<string, "reads" | "writes">>): Part {
  return outageIn({ end: { unserved: lacks } });
}

/** During the load, every keepalive through the `failing` members failed, while a fault kept the member `away` out. */
export function failedKeepalives(failing: readonly string[], reason: string, away: string): Part {
  const sent = { workload: "leases", shape: "lease-keepalive", count: 100, startNs: 20 * S, endNs: 22 * S };
  const consequence = { members: [away] };
  return outageIn({
    account: MEMBERS.map((member) =>
      failing.includes(member) ? { ...sent, member, outcome: "unknown", reason } : { ...sent, member, outcome: "ok" },
    ),
    events: [
      { atNs: 5 * S, kind: "fault-injected", fault: "cut", members: [away], description: "", consequence },
      { atNs: 35 * S, kind: "fault-healed", fault: "cut" },
    ],
  });
}

/** Keepalives timed out through one member in the load, and through another in the recovery probe from 45 s on. */
export function keepalivesFailedInTurn(first: string, second: string): Part {
  const error = { shape: "lease-keepalive", reason: DEADLINE_REASON };
  const sent = { workload: "leases", count: 100, startNs: 10 * S, endNs: 12 * S };
  const probe = { startNs: 45 * S, atNs: 55 * S, members: MEMBERS, shapes: [error.shape] };
  return outageIn({
    account: [{ ...sent, ...error, member: first, outcome: "unknown" }],
    events: [{ kind: "recovery-probed", ...probe, failures: [{ ...error, member: second }] }],
  });
}

/** All members list another value of this entry than the acknowledged one. */
export function wrongMemberList(entry: string): Part {
  const mismatch = { section: "membership", entry, values: { n1: "a", n2: "a" }, expected: { values: ["b"] } };
  const events = [{ atNs: 6 * S, kind: "metadata-compared", mismatches: [mismatch] }];
  return { finding: { check: "converged", ...checkMetadata({ events }, WHOLE_HISTORY).findings[0] } };
}
