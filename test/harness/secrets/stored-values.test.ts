/** What is shared of the values that applications are given, store and print. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { AppRecord } from "../../../src/harness/apps/model/checks.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import {
  addSecretsOfPlan,
  numberWithheld,
  redact,
  withholdStoredValues,
  withoutStoredValues,
} from "../../../src/harness/secrets/known.ts";

test("of many stored values that start alike, only those that a verdict quotes are kept, even if it cuts them", () => {
  const values = Array.from({ length: 100 }, (_, i) => `session-${1000 + i}-Zq9x`);
  const records = values.flatMap((value, revision): AppRecord[] => [
    { kind: "key", app: "app", atNs: 0, key: "a", value, revision },
    { kind: "line", app: "app", atNs: 0, instance: "app-n1", text: `loaded ${value}` },
  ]);
  const verdict = { whole: `its last line was "loaded ${values[1]}"`, cut: "loaded session-1002-Z…" };
  withholdStoredValues({} as Plan, records, verdict);
  assert.deepEqual(redact(verdict), { whole: 'its last line was "loaded _REDACTED_"', cut: "loaded _REDACTED_…" });
  assert.equal(redact(`loaded ${values[50]}`), `loaded ${values[50]}`);
});

function planOf(app: object): Plan {
  const apps = [{ name: "app", dir: "/absent", count: 1, command: ["app"], env: {}, keys: "app/", ...app }];
  const plan = { name: "plan", members: 1, keys: { prefix: "load/" }, phases: [], faults: [], apps } as unknown as Plan;
  addSecretsOfPlan(plan);
  return plan;
}

/** The lines as a report has them, with a hash sign for what is withheld, after a finding has quoted each. */
function printed(plan: Plan, values: readonly string[], lines: readonly string[]): readonly string[] {
  const records = [
    ...values.map((value): AppRecord => ({ kind: "key", app: "app", atNs: 0, key: "app/a", value, revision: 2 })),
    ...lines.map((text): AppRecord => ({ kind: "line", app: "app", atNs: 0, instance: "app-n1", text })),
  ];
  const findings = lines.map((line) => `it printed "${line}"`);
  withholdStoredValues(plan, records, findings);
  const shared = redact(withoutStoredValues(plan, records)).flatMap((record) => ("text" in record ? record.text : []));
  assert.deepEqual(
    redact(findings),
    shared.map((line) => `it printed "${line}"`),
  );
  return shared.map((line) => line.replaceAll("_REDACTED_", "#"));
}

test("a stored word, time, loopback address or setting of the plan is blanked nowhere", () => {
  const values = ["completed", "Leadership", "2027-01-05", "2027-01-05T18:26:23.059123Z", "127.0.0.1:8080", "86400000"];
  const plan = planOf({ verify: ["sh", "-c", "etcdctl get app/s0 app/job-12 | grep -e completed -e 86400000"] });
  const lines = [...values, `job ${values.join(" and ")}`];
  assert.deepEqual(printed(plan, values, lines), lines);
  assert.deepEqual(redact(plan), plan);
});

test("a phrase is withheld from an application's output, and stays in other sentences", () => {
  const plan = planOf({ command: ["app", "no leader is known", "DeadlineExceeded"] });
  const lines = ["no leader is known", "got DeadlineExceeded", "lease not found"];
  assert.deepEqual(printed(plan, ["lease not found"], lines), ["#", "got #", "#"]);
  assert.deepEqual(redact(plan).apps?.[0]?.command, ["app", "_REDACTED_", "_REDACTED_"]);
  const sentence = "Puts fail with DeadlineExceeded or lease not found while no leader is known.";
  assert.equal(redact(sentence), sentence);
});

test("once a stored value is cut, every word that could be from its end is withheld", () => {
  const line = "2027-01-05T18:26:23.059Z app-n1 /usr/bin/sh connected in 1234.567ms: a34a56d6251f305a bob@corp.example";
  assert.deepEqual(printed(planOf({}), ["{}"], [line]), [line]);
  assert.deepEqual(printed(planOf({}), ['{"pad":"x x …'], [line]), [line.replace(/a34.*/, "# #")]);
  assert.equal(redact('print("bob@corp.example")'), 'print("bob@corp.example")');
});

test("a password is withheld whole after its option, in a URL and out of JSON or a connection string", () => {
  const env = { A: "p@ss w0rd/+&Zq7!", B: JSON.stringify({ hmac: 'ab"Qu0te\\d77x' }), C: "Uid=sa;Pw=x(Ms5ql)y@z;" };
  const plan = planOf({ command: ["app", "-phunter2", "-pSesame"], env });
  const lines = ["-phunter2", "-pSesame", `${new URLSearchParams({ k: env.A })}`, 'ab"Qu0te\\d77x', "x(Ms5ql)y@z"];
  assert.deepEqual(printed(plan, [], lines), ["-p#", "-p#", "k=#", "#", "#"]);
});

test("a here-document takes no syntax out of the rest of its script", () => {
  const script = (text: string): string => `cat >/dev/null; cat <<EOF\n${text}\nEOF\ntrue`;
  const plan = planOf({ prepare: ["sh", "-c", script("login Zq9xhere >/dev/null; true")] });
  assert.equal(redact(plan).apps?.[0]?.prepare?.[2], script("_REDACTED_"));
});

test("the withheld values of --vary are numbered, and keep their numbers in data and in sentences", () => {
  const path = "apps.app.env.LEVEL";
  const cells = numberWithheld(["INFO", "Zq9xlevel", "debug", "INFO"].map((value) => ({ [path]: value })));
  const shown = ["_REDACTED_ (1)", "_REDACTED_ (2)", "debug", "_REDACTED_ (1)"];
  assert.deepEqual(
    redact(cells).map((cell) => cell[path]),
    shown,
  );
  assert.equal(redact(`met by ${path}=${shown[1]}`), `met by ${path}=${shown[1]}`);
});
