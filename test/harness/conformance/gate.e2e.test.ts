/** What a gate needs of `faultline conformance`: hangs, crashes, the JSON gateway, and accepting their failures. */
import { deepEqual, equal, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { ConformanceResult } from "../../../src/harness/conformance/conformance.ts";
import { stateOf } from "../../../src/harness/conformance/result.ts";
import { failuresIn } from "../../../src/harness/model/outcome.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";

const place = new Workspace();
after(() => place.remove());

const THREE_ROWS = ["--only", "range.key,range.missing,range.prefix", "--timeout", "3s"];
const GATEWAY = ["--only", "range.key", "--gateway"];

const program = (path: string): readonly string[] => [process.execPath, fileURLToPath(new URL(path, import.meta.url))];

let files = 0;
function storeWith(defect: string): string {
  const path = join(place.folder, `${defect}-${files++}.yaml`);
  const server = [
    ...program("../../../src/etcd/main.js"),
    ...["--data-dir={data}", "--listen-peer-urls=http://{peer}"],
    ...["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"],
  ];
  const front = [...program("broken-front-main.js"), "{client}", "{link.backend}", defect, `${path}.struck`];
  const roles = [
    { name: "backend", count: 1, command: server },
    { name: "front", count: 1, command: front },
  ];
  writeFileSync(path, JSON.stringify({ name: "broken", roles }));
  return path;
}

async function conformance(target: string, ...args: readonly string[]) {
  const { code, stdout } = await faultline(
    "conformance",
    "--target",
    target,
    "--out",
    place.reports,
    "--json",
    ...args,
  );
  const { targets, outcome } = JSON.parse(stdout) as ConformanceResult;
  const [{ rows, inapplicable }] = targets;
  const reasons = outcome.reasons.map(({ summary }) => summary).join("\n");
  return { code, outcome, reasons, inapplicable, rows, states: rows.map(stateOf) };
}

describe("hangs and crashes", { concurrency: 2 }, () => {
  test("a hang that repeats fails, and the later rows get a new cluster", async () => {
    const { code, states, reasons, outcome, rows } = await conformance(storeWith("hang"), ...THREE_ROWS);
    deepEqual([code, states], [1, ["supported", "hanging", "supported"]], reasons);
    deepEqual(rows[1].repeated, { after: [] });
    match(rows[1].detail, /KV.\w+: DEADLINE_EXCEEDED/);
    deepEqual(failuresIn(outcome.reasons), [{ kind: "violation", check: "row", rule: "range.missing", class: "hang" }]);
  });

  test("a crash is named with its row and its signature", async () => {
    const { code, states, reasons, rows } = await conformance(storeWith("crash"), ...THREE_ROWS);
    deepEqual([code, states], [1, ["supported", "crashing", "supported"]], reasons);
    deepEqual(rows[1].repeated, { after: [] });
    match(reasons, /^.*range.missing.*no slot 17/);
  });

  nightlyTest("a single hang is inconclusive, and a single crash fails", async () => {
    const hung = await conformance(storeWith("hang-once"), ...THREE_ROWS);
    deepEqual([hung.code, hung.states[1]], [3, "not-tested"]);
    const crashed = await conformance(storeWith("crash-once"), ...THREE_ROWS);
    deepEqual([crashed.code, crashed.rows[1].repeated], [1, undefined]);
    match(crashed.reasons, /no slot 17/);
  });

  nightlyTest("a hang that needs earlier rows fails, unless the previous build has it too", async () => {
    const against = (old: string) => conformance(storeWith("hang-later"), ...THREE_ROWS, "--against", storeWith(old));
    const { code, rows } = await against("none");
    deepEqual([code, rows.flatMap(({ repeated }) => repeated?.after.length ?? [])], [1, [1]]);
    equal((await against("hang-later")).code, 0);
  });

  nightlyTest("a hang is not new if the previous build has it on its second try", async () => {
    const { code, reasons } = await conformance(
      storeWith("hang"),
      ...THREE_ROWS,
      "--against",
      storeWith("hang-second"),
    );
    equal(code, 0, reasons);
  });

  nightlyTest("a suite passes with an entry for its crash", async () => {
    const [target, file] = [storeWith("crash"), join(place.folder, "suite.yaml")];
    const known = [{ target, plan: "conformance", crash: "no slot 17" }];
    const suite = {
      name: "s",
      budget: "10m",
      mustFail: null,
      conformance: { gateway: true, duration: "100ms" },
      known,
    };
    writeFileSync(file, JSON.stringify(suite));
    const { code, stdout } = await faultline("suite", file, "--target", target, "--out", place.reports);
    equal(code, 0, stdout);
    match(stdout, /range.missing.*no slot 17/s);
  });
});

describe("the JSON gateway", { concurrency: 2 }, () => {
  test("etcd-ts supports its rows", async () => {
    const selection = ["--gateway", "--only", "gateway", "--skip", "slow,consistency"];
    const { code, states, reasons } = await conformance("ts", ...selection, "--members", "1");
    deepEqual([code, new Set(states), states.length > 100], [0, new Set(["supported"]), true], reasons);
  });

  test("a store may lack it, but not lose it", async () => {
    const { code, inapplicable } = await conformance(storeWith("no-gateway"), ...GATEWAY);
    deepEqual([code, inapplicable.map(({ id }) => id)], [0, ["gateway.range.key"]]);
    match(inapplicable[0].reason, /gateway\.served/);
    const lost = await conformance(storeWith("no-gateway"), ...GATEWAY, "--against", storeWith("none"));
    equal(lost.code, 1);
    deepEqual(
      lost.outcome.reasons.map(({ failures }) => failures),
      [[{ kind: "violation", check: "row", rule: "gateway.served", class: "unsupported" }]],
    );
  });

  nightlyTest("a renamed field is wrong, unless the previous build has no gateway", async () => {
    const { code, outcome, reasons } = await conformance(storeWith("camel-case"), ...GATEWAY);
    deepEqual([code, outcome.reasons.map(({ subject }) => subject)], [2, ["gateway.range.key"]]);
    match(reasons, /kvs.0.mod_revision/);
    equal((await conformance(storeWith("camel-case"), ...GATEWAY, "--against", storeWith("no-gateway"))).code, 0);
  });
});
