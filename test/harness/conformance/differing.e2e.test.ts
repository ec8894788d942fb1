/** A store that differs from etcd is told what to declare, and its differences never hide a harmful failure. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { ConformanceResult } from "../../../src/harness/conformance/conformance.ts";
import { sourceName } from "../../../src/harness/model/outcome.ts";
import { deviationHint } from "../../../src/harness/model/store-traits.ts";
import { readEvents, readVerdict } from "../../../src/harness/stored/run-files.ts";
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
  const markdown = readFileSync(`${out}.md`, "utf8");
  return { code, text: unwrapped(stderr + stdout), folder, page, markdown, verdict: readVerdict(folder) };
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

/** The result of `conformance --json`, with its exit code. */
async function resultOf(...args: Parameters<typeof conformance>) {
  const { code, stdout } = await conformance(...args, "--json");
  return { code, ...(JSON.parse(stdout) as ConformanceResult) };
}

test("a run leads with a lost event, and names the deviation for an earlier difference", async () => {
  const { code, text, page, markdown, verdict } = await run(storeWith(["later-headers", "lost-event"]));
  equal(code, 2, text);
  deepEqual(
    verdict.outcome.reasons.map((reason) => sourceName(reason, "check")),
    ["watch", "linearizable"],
  );
  for (const output of [text, markdown]) ok(output.includes(verdict.headline), output);
  match(page.split("</header>")[0], /missed event/);
  for (const output of [text, markdown, page]) ok(output.includes(deviationHint("later-txn-headers")), output);
  equal(/<article class="incident".*?<h3>\d\. (.*?) </s.exec(page)?.[1], "missed event");
});

nightlyTest("a run and its stored history pass once the deviation is declared", async () => {
  const { code, text, folder } = await run(storeWith(["later-headers"], { deviations: ["later-txn-headers"] }));
  equal(code, 0, text);
  equal((await faultline("check", folder)).code, 0);
});

nightlyTest("a run leads with a crash before a difference, which still sets the exit code", async () => {
  const { code, text, page, markdown, verdict } = await run(storeWith(["later-headers", "crash-under-load"]));
  equal(code, 2, text);
  const [crash, difference] = [
    verdict.outcome.reasons[0],
    verdict.outcome.reasons.find(({ kind }) => kind === "violation"),
  ];
  deepEqual([crash.kind, sourceName(difference, "check")], ["crash", "linearizable"]);
  const inOrder = new RegExp(`${RegExp.escape(verdict.crashed[0])} [^\\n]*linearizable`);
  for (const output of [verdict.headline, text, markdown, page]) match(output, inOrder);
  ok(/<article class="incident".*?<h3>(.*?)</s.exec(page)?.[1].includes(verdict.crashed[0]));
});

nightlyTest("a suite leads with its most harmful entry, not with its first", async () => {
  const targets = [storeWith(["later-headers", "lost-event"])];
  const plans = [planWith("unwatched", ["linearizable"]), { plan: PLAN, name: "watched" }];
  const suite = fileWith({ name: "two", budget: "5m", mustFail: null, targets, plans });
  const { code, stdout, stderr } = await faultline("suite", suite, "--out", place.reports, "--trust", "--json");
  equal(code, 2, stdout + stderr);
  const { headline, outcome } = JSON.parse(stdout);
  deepEqual([...new Set(outcome.reasons.map(({ subject }) => subject.split(" ")[0]))].length, 2);
  match(headline, /\bwatched .*\bwatch\b/);
});

test("conformance suggests revision-gaps for lease grants, and lacks only for what is refused", async () => {
  const target = storeWith(["lease-revisions", "odd-errors", "no-sorting"]);
  const rows =
    "range.missing,range.sort-target,key.consecutive-revisions,lease.attach,lease.time-to-live,lease.keep-alive";
  const [result] = (await resultOf(target, rows)).targets;
  deepEqual(result.observed, { lacks: ["range.sort-target"], deviations: ["revision-gaps"] });
  deepEqual(
    result.rows.map(({ difference }) => difference?.kind),
    ["odd-error", undefined, "value", undefined, "odd-error", "odd-error"],
  );
});

nightlyTest("conformance fails a store whose Put truncates a large value", async () => {
  const { code, targets } = await resultOf(storeWith(["short-puts"]), "key.large-value");
  deepEqual([code, targets[0].rows[0].status], [2, "wrong"]);
});

nightlyTest("conformance leads with a lost event, then a crash, and then a difference", async () => {
  const target = storeWith(["lease-revisions", "crash-on-leases", "lost-event"]);
  const { code, outcome } = await resultOf(target, "key.consecutive-revisions,lease.list,delivery.complete");
  equal(code, 2);
  deepEqual(
    outcome.reasons
      .filter(({ source }) => source?.type === "row")
      .map(({ subject, kind, declarable }) => [subject, kind, declarable?.[0].deviation]),
    [
      ["delivery.complete", "violation", undefined],
      ["lease.list", "crash", undefined],
      ["key.consecutive-revisions", "violation", "revision-gaps"],
    ],
  );
});

test("a hash that never changes, and a compaction that changes nothing, are no evidence", async () => {
  const faults = "faults=[{ compact: { every: 200ms, keep: 1 }, phase: steady }]";
  const store = storeWith(["constant-hash", "ignored-compaction"], {}, 2);
  const { code, text, folder, verdict } = await run(store, "--set", "checks=[hashes]", "--set", faults);
  equal(code, 3, text);
  const events = readEvents(folder);
  deepEqual(
    [verdict.checks[0].verdict, events.findLast(({ kind }) => kind === "observed").isConstant],
    ["unknown", true],
  );
  const { cause, reason } = events.find(({ kind }) => kind === "fault-unproven");
  equal(cause, "no-effect");
  match(reason, /revision \d+/);
});

test("with --profile kubernetes, only the answer yes passes, unless there is a previous build", async () => {
  const store = storeWith(["no-pages"], { lacks: ["range.limit"] });
  const profile = ["--profile", "kubernetes"];
  const answerTo = async (rows: string) => {
    const { code, targets } = await resultOf(store, rows, ...profile);
    const { answer, failed } = targets[0].verdicts.find((verdict) => verdict.profile === "kubernetes");
    return [code, answer, failed];
  };
  deepEqual(await answerTo("range.key"), [3, "unknown", []]);
  const rows = "range.key,range.limit";
  deepEqual(await answerTo(rows), [1, "no", ["range.limit"]]);
  for (const args of [[], [...profile, "--against", store]]) equal((await conformance(store, rows, ...args)).code, 0);
});
