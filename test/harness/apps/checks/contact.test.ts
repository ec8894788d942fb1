/** No check passes an application that did not use the store, or only after the faults. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { APP_EXITS } from "../../../../src/harness/apps/checks/exits.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";

const TAPPED = { kind: "tapped" };
const contact = (seconds: number, traffic = "read") => ({ kind: "contact", traffic, atNs: seconds * 1e9 });
const connected = (seconds: number) => ({ kind: "connected", member: "n1", atNs: seconds * 1e9 });

/** Checks the application a, in a run with a fault on `member` from 2 s to 4 s. */
function checked(seen: readonly object[], member = "n1", settings: object = {}): CheckResult {
  const all = [{ kind: "started" }, ...seen, { kind: "ended", atNs: 9e9 }];
  const records = all.map((record) => ({ app: "a", instance: "a-n1", atNs: 0, ...record }));
  const events = [
    { kind: "fault-injected", fault: "f", members: [member], description: "", atNs: 2e9 },
    { kind: "fault-healed", fault: "f", atNs: 4e9 },
  ];
  const planned = [
    { name: "a", command: ["a"], count: 2, ...settings },
    { name: "b", count: 1 },
  ];
  return APP_EXITS.check({ events } as never, { apps: { planned, records } } as never) as CheckResult;
}

test("without contact the result is inconclusive, and says what was seen", () => {
  const cases = [
    [[], /no instance connected/],
    [[connected(3)], /check TLS and credentials/],
    [[{ kind: "unobserved", reason: "bypassed" }], /\(bypassed\)/],
  ] as const;
  for (const [seen, reason] of cases) {
    const { verdict, summary } = checked([TAPPED, ...seen]);
    equal(verdict, "unknown");
    match(summary, reason);
  }
});

test("records from before contact was recorded still pass", () => {
  equal(checked([]).verdict, "valid");
});

test("contact must come before the last fault ends, unless a fault may have held it up", () => {
  equal(checked([TAPPED, contact(4)]).verdict, "valid");
  equal(checked([TAPPED, connected(3), contact(5)]).verdict, "valid");
  equal(checked([TAPPED, contact(5)], "b-n1").verdict, "valid");
  equal(checked([TAPPED, connected(5), contact(5)]).verdict, "unknown");
  equal(checked([TAPPED, connected(1), contact(1, "other"), contact(5)]).verdict, "unknown");
});

const ofOther = (...seen: object[]) => seen.map((record) => ({ ...record, app: "b", instance: "b-n1" }));

test("an application that never connects passes with a warning beside one that met the faults", () => {
  const { verdict, warnings } = checked([TAPPED, ...ofOther(TAPPED, contact(1))]);
  equal(verdict, "valid");
  match(warnings?.[0] ?? "", /^a: its use of the store was not tested/);
  equal(checked([TAPPED, ...ofOther(TAPPED)]).verdict, "unknown");
  equal(checked([TAPPED, ...ofOther(TAPPED, contact(5))]).verdict, "unknown");
});

test("another application's contact does not cover one that connected, leads or has a view", () => {
  const seen = [TAPPED, ...ofOther(TAPPED, contact(1))];
  equal(checked([...seen, connected(1)]).verdict, "unknown");
  equal(checked([...seen, connected(5), contact(5)]).verdict, "unknown");
  for (const settings of [{ leads: {} }, { view: {} }]) equal(checked(seen, "n1", settings).verdict, "unknown");
});

test("a single instance without contact is a warning", () => {
  const { verdict, warnings } = checked([TAPPED, { ...TAPPED, instance: "a-n2" }, contact(1)]);
  deepEqual([verdict, warnings?.length], ["valid", 1]);
  match(warnings?.[0] ?? "", /a-n2 was not tested/);
});
