/** A store that differs from etcd is told what to declare, and its differences never hide a harmful failure. */
import { deepEqual, equal, match } from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { ConformanceResult } from "../../../src/harness/conformance/conformance.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import type { Quirk } from "./differing-front-main.ts";

const place = new Workspace();
after(() => place.remove());

const program = (path: string): readonly string[] => [process.execPath, fileURLToPath(new URL(path, import.meta.url))];

let files = 0;
function fileWith(content: object): string {
  const path = join(place.folder, `file-${files++}.yaml`);
  writeFileSync(path, JSON.stringify(content));
  return path;
}

function storeWith(quirks: readonly Quirk[], declarations: object = {}, fronts = 1): string {
  const server = [
    ...program("../../../src/etcd/main.js"),
    ...["--data-dir={data}", "--listen-peer-urls=http://{peer}"],
    ...["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"],
  ];
  const front = [...program("differing-front-main.js"), "{client}", "{link.backend}", ...quirks];
  const roles = [
    { name: "backend", count: 1, command: server },
    { name: "front", count: fronts, command: front },
  ];
  return fileWith({ name: "differing", roles, ...declarations });
}

function planWith(name: string, checks: readonly string[]): string {
  const phases = [{ name: "steady", open: { ratePerSecond: 100 }, duration: "1s", mix: { "look-back": 1, put: 1 } }];
  return fileWith({ name, keys: { count: 8 }, clients: { watchersPerMember: 1 }, phases, checks });
}

const PLAN = planWith("watched", ["linearizable", "watch"]);

async function run(target: string, ...options: readonly string[]) {
  const out = join(place.folder, `run-${files++}`);
  const args = ["--target", target, "--seed", "1", "--out", out, "--markdown", `${out}.md`];
  const { code, stdout, stderr } = await faultline("run", PLAN, ...args, ...options);
  const folder = join(out, readdirSync(out).find((name) => name.includes("watched")) ?? "");
  const page = readFileSync(join(folder, "report.html"), "utf8");
  return { code, text: unwrapped(stderr + stdout), folder, page, markdown: readFileSync(`${out}.md`, "utf8") };
}

const unwrapped = (text: string): string => text.replaceAll(/\s+/g, " ");

function conformance(target: string, rows: string, ...args: readonly string[]) {
  return faultline(
    "conformance",
    "--target",
    target,
    "--only",
    rows,
    "--duration",
    "0s",
    "--out",
    place.reports,
    ...args,
  );
}

test("a run leads with a lost event, and names the deviation for an earlier difference", async () => {
  const { code, text, page, markdown } = await run(storeWith(["later-headers", "lost-event"]));
  equal(code, 2, text);
  for (const output of [text, markdown]) match(output, /Consistency violation: watch, linearizable/);
  match(page, /Consistency violation: missed event \(and \d+ more\)/);
  for (const output of [text, markdown, page]) match(output, /can declare the deviation later-txn-headers/);
  equal(/<article class="incident".*?<h3>\d\. (.*?) </s.exec(page)?.[1], "missed event");
});

nightlyTest("a run and its stored history pass once the deviation is declared", async () => {
  const { code, text, folder } = await run(storeWith(["later-headers"], { deviations: ["later-txn-headers"] }));
  equal(code, 0, text);
  equal((await faultline("check", folder)).code, 0);
});

nightlyTest("a run leads with a crash before a difference, which still sets the exit code", async () => {
  const { code, text, page, markdown } = await run(storeWith(["later-headers", "crash-under-load"]));
  equal(code, 2, text);
  for (const output of [text, markdown, page]) match(output, /crashed [^\n]*\. Consistency violation: linearizable/);
  match(/<article class="incident".*?<h3>(.*?)</s.exec(page)?.[1] ?? "", /crashed/);
});

nightlyTest("a suite leads with its most harmful entry, not with its first", async () => {
  const targets = [storeWith(["later-headers", "lost-event"])];
  const plans = [planWith("unwatched", ["linearizable"]), { plan: PLAN, name: "watched" }];
  const suite = fileWith({ name: "two", budget: "5m", mustFail: null, targets, plans });
  const { code, stdout, stderr } = await faultline("suite", suite, "--out", place.reports, "--trust");
  equal(code, 2, stdout + stderr);
  match(unwrapped(stdout), /FAIL two, [^:]*: watched on \S+: Consistency violation \(watch\).*0 of 2 passed/);
});

test("conformance suggests revision-gaps for lease grants, and lacks only for what is refused", async () => {
  const target = storeWith(["lease-revisions", "odd-errors", "no-sorting"]);
  const rows =
    "range.missing,range.sort-target,key.consecutive-revisions,lease.attach,lease.time-to-live,lease.keep-alive";
  const [result] = (JSON.parse((await conformance(target, rows, "--json")).stdout) as ConformanceResult).targets;
  deepEqual(result.observed, { lacks: ["range.sort-target"], deviations: ["revision-gaps"] });
  deepEqual(
    result.rows.map(({ difference }) => difference?.kind),
    ["odd-error", undefined, "value", undefined, "odd-error", "odd-error"],
  );
});

nightlyTest("conformance fails a store whose Put truncates a large value", async () => {
  const { code, stdout } = await conformance(storeWith(["short-puts"]), "key.large-value");
  equal(code, 2, stdout);
  match(unwrapped(stdout), /key.large-value is wrong/);
});

nightlyTest("conformance leads with a lost event, then a crash, and then a difference", async () => {
  const target = storeWith(["lease-revisions", "crash-on-leases", "lost-event"]);
  const { code, stdout } = await conformance(target, "key.consecutive-revisions,lease.list,delivery.complete");
  equal(code, 2, stdout);
  match(
    unwrapped(stdout),
    /most harmful is delivery.complete .*\(lease.list\) is crashing.*consecutive-revisions.*deviation revision-gaps/,
  );
});

test("a hash that never changes, and a compaction that changes nothing, are no evidence", async () => {
  const faults = "faults=[{ compact: { every: 200ms, keep: 1 }, phase: steady }]";
  const store = storeWith(["constant-hash", "ignored-compaction"], {}, 2);
  const { code, text } = await run(store, "--set", "checks=[hashes]", "--set", faults, "--verbose");
  equal(code, 3, text);
  match(text, /hashes: The hash is the same before and after the last write/);
  match(text, /\S+ acknowledged the compaction at revision \d+, but still serves/);
});

test("with --profile kubernetes, only the answer yes passes, unless there is a previous build", async () => {
  const store = storeWith(["no-pages"], { lacks: ["range.limit"] });
  const profile = ["--profile", "kubernetes"];
  const unknown = await conformance(store, "range.key", ...profile);
  equal(unknown.code, 3, unknown.stdout);
  match(unknown.stdout, /^INCONCLUSIVE .* safe under Kubernetes: unknown/m);
  const rows = "range.key,range.limit";
  const no = await conformance(store, rows, ...profile);
  equal(no.code, 1, no.stdout);
  match(no.stdout, /^FAIL .* safe under Kubernetes: no, because range.limit is unsupported/m);
  for (const args of [[], [...profile, "--against", store]]) equal((await conformance(store, rows, ...args)).code, 0);
});
