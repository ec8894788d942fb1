/** Violations and crashes in the report: counterexamples, their surroundings, logs, commands and size. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { findingLines, withPrecedingFaults } from "../../../src/harness/checks/findings.ts";
import { anomaly } from "../../../src/harness/checks/record-finding.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { HistoryRecord, LeaseRecord } from "../../../src/harness/model/history.ts";
import type { Finding } from "../../../src/harness/model/verdict.ts";
import type { PlotSpan } from "../../../src/harness/report/plot/model.ts";
import { plotScript } from "../../../src/harness/report/plot/script.ts";
import { PLOT_STYLE } from "../../../src/harness/report/plot/style.ts";
import { INCIDENT_STYLE } from "../../../src/harness/report/run/incidents/style.ts";
import { writeReport } from "../../../src/harness/report/run/write.ts";
import { slowTest } from "../../support/effort.ts";
import { HOSTILE } from "./example.ts";
import { folderOf, headerOf, pageOf, plotsOf, sectionOf, textOf } from "./pages.ts";
import { failedCheck, MS, partitionedRun, S, STALE_READ, step } from "./partitioned-run.ts";
import { onlyOwnScripts } from "./scripts-of-page.ts";

const RUN = partitionedRun([failedCheck("linearizable", [STALE_READ])]);
const END: RunEvent = { atNs: 11.5 * S, kind: "phase-ended", phase: "final" };
const PAGE = await pageOf(
  { ...RUN, events: [...RUN.events, END] },
  {
    n1: [
      [0.1, "far away"],
      ...Array.from({ length: 200 }, (_, i) => [6.9 + i / 1000, `dropped message ${i}`] as const),
      [6, "stepped down"],
    ],
    n2: [
      [6.2, "became leader"],
      [7.5, HOSTILE],
      [7, "debug: request stats"],
      [11.6, "shutting down"],
    ],
  },
);

/** The first incident begins in the header. */
function incidentsIn(page: string): string {
  return headerOf(page) + sectionOf(page, "violations");
}

function withChecks(...checks: ReturnType<typeof failedCheck>[]): typeof RUN {
  return { ...RUN, verdict: { ...RUN.verdict, checks } };
}

/** The class of each row of the first counterexample, with its bar's start and end in percent. */
function rowsOf(page: string): readonly { kind: string; from: number; to: number }[] {
  const figure = /<figure class="proof">[\s\S]*?<\/figure>/.exec(page)?.[0] ?? "";
  return [...figure.matchAll(/<div class="(?:row (\w+)|reason)(.*)/g)].map(([, kind = "reason", rest = ""]) => {
    const [, from, width] = /margin-left:([\d.]+)%;width:([\d.]+)%/.exec(rest) ?? [];
    return { kind, from: Number(from), to: Number(from) + Number(width) };
  });
}

function surroundingsOf(page: string): readonly (PlotSpan & { lane: string })[] {
  const [plot] = plotsOf(incidentsIn(page));
  assert.equal(plot?.kind, "lanes");
  return plot.lanes
    .filter(({ label }) => label !== "omitted")
    .flatMap(({ label, rows }) => rows.flat().map((span) => ({ ...span, lane: label })));
}

test("a counterexample has a lane per client, the reason between the conflicting steps, and the fault behind", () => {
  const [first, against, reason, wrong] = rowsOf(PAGE);
  assert.deepEqual([first?.kind, against?.kind, reason?.kind, wrong?.kind], ["other", "against", "reason", "wrong"]);
  const edges = [first, against, wrong].flatMap((row) => [row?.from ?? 0, row?.to ?? 0]);
  assert.ok(
    edges.every((edge, i) => edge > (edges[i - 1] ?? 0) + 5 || i === 0),
    `a bar of 0.4 ms is as visible as a gap of 700 ms: ${edges}`,
  );
  const text = textOf(incidentsIn(PAGE));
  for (const part of [
    "1. stale read Linearizability · rule Linearizable · at 7.000 s",
    "This is the first of 313 , and came 2.0 s after partition began . By member: n1 313.",
    "n2 leads term 3 partition (n1) client 3 · n1 put k3 = 7 → revision 9",
    "client 1 · n2 put k3 = 41 → revision 52 2 The read returns revision 9",
    "starts at 4.900 s, when n1 leads term 2",
  ])
    assert.ok(text.includes(part), part);
});

slowTest(
  "overlapping steps overlap in the timeline, and a step that contradicts nothing has its reason under it",
  async () => {
    const steps = [
      step("client 1", "n1", 3 * S, 9 * MS),
      step("client 2", "n1", 3.001 * S, MS),
      step("watcher 0", "n2", 3.5 * S, 0),
    ];
    const counterexample = { steps, conflict: { wrong: 1, against: null, reason: "never written" } };
    const rows = rowsOf(await pageOf(withChecks(failedCheck("watch", [{ ...STALE_READ, counterexample }]))));
    assert.deepEqual(
      rows.map(({ kind }) => kind),
      ["other", "wrong", "reason", "other"],
    );
    const [outer, inner, , event] = rows;
    assert.ok(outer && inner && outer.from < inner.from && inner.to < outer.to && event?.from === event?.to);
  },
);

test("of many faults between the steps, only those during a step are drawn", async () => {
  const faults = Array.from({ length: 30 }, (_, i) => 5.1 * S + i * 30 * MS).flatMap((atNs, i): RunEvent[] => [
    { atNs, kind: "fault-injected", fault: `brief-${i}`, members: [], description: "" },
    { atNs: atNs + MS, kind: "fault-healed", fault: `brief-${i}` },
  ]);
  const page = await pageOf({
    ...RUN,
    records: [],
    events: [...RUN.events, ...faults].sort((a, b) => a.atNs - b.atNs),
  });
  const text = textOf(/<figure class="proof">[\s\S]*?<\/figure>/.exec(page)?.[0] ?? "");
  assert.match(text, /^partition \(n1\) client 3 .* Not drawn between the steps: 30 faults and 1 leader change\.$/);
});

test("the surroundings hold every operation that their caption claims", () => {
  const [, related, others] =
    /Every operation on k3 within ([\d.]+) s, and every other key-value operation within (\d+) ms/.exec(PAGE) ?? [];
  const times = STALE_READ.counterexample?.steps.flatMap(({ startNs, endNs }) => [startNs, endNs]) ?? [];
  const shown = new Set(surroundingsOf(PAGE).map(({ from, lane }) => `${lane} ${from}`));
  const claimed = RUN.records
    .filter((one) => one.type === "operation")
    .filter(({ request, startNs, endNs }) => {
      // The caption rounds to three digits.
      const reachNs = 0.995 * (request.key === "k3" ? Number(related) * S : Number(others) * MS);
      return times.some((ns) => Math.min(Math.abs(ns - startNs), Math.abs(ns - endNs)) < reachNs);
    });
  assert.ok(claimed.length > 1000 && claimed.length < RUN.records.length / 2, `${claimed.length}`);
  assert.deepEqual(
    claimed.filter(({ client, member, startNs }) => !shown.has(`client ${client} · ${member} ${startNs}`)),
    [],
  );
});

slowTest("the times without unrelated operations are marked as omitted", () => {
  const [plot] = plotsOf(incidentsIn(PAGE));
  const omitted = plot?.kind === "lanes" ? (plot.lanes.find(({ label }) => label === "omitted")?.rows[0] ?? []) : [];
  const isOmitted = (seconds: number): boolean =>
    omitted.some(({ from, to }) => from < seconds * S && seconds * S < to);
  assert.deepEqual([3, 4.9, 5.6, 6.3, 7.1, 10].map(isOmitted), [true, false, true, false, false, true]);
});

test("calls, lists and watch events surround a counterexample too, and a step is not shown twice", async () => {
  const times = { member: "n1", startNs: 7.1 * S, endNs: 7.2 * S };
  const put = { kind: "put", key: "k3", value: "8" } as const;
  const records: HistoryRecord[] = [
    {
      type: "call",
      client: 0,
      ...times,
      startNs: 7.0001 * S,
      endNs: 7.0001 * S + 0.4 * MS,
      request: { kind: "range", key: "k3" },
      outcome: { kind: "failed", reason: "the step" },
    },
    {
      type: "call",
      client: 4,
      ...times,
      request: {
        kind: "txn",
        compare: [{ key: "k1", target: "version", result: "=", operand: 0 }],
        success: [put],
        failure: [],
      },
      outcome: { kind: "ok", response: { kind: "txn", succeeded: false, responses: [], revision: 9 } },
    },
    {
      type: "list",
      ...times,
      request: { from: "k4", to: "k5", limit: 0, revision: 0, countOnly: false, stream: false },
      outcome: { kind: "ok", revision: 9, count: 0, more: false, kvs: [] },
    },
    { type: "event", watcher: 2, member: "n2", atNs: 7.3 * S, ...put, revision: 10, version: 3 },
  ];
  const spans = surroundingsOf(await pageOf({ ...RUN, records })).filter(({ badge }) => badge === undefined);
  assert.deepEqual(
    spans.map(({ lane, label, key }) => [lane, label, key]),
    [
      ["client 4 · n1", "txn {if version(k1) = 0 then put k3 = 8} → succeeded = false at revision 9", 2],
      ["the lister · n1", "get k4 to k5 → 0 of 0 keys at revision 9", 0],
      ["watcher 2 · n2", "watch → k3 = 8 (mod revision 10, version 3)", 2],
    ],
  );
});

test("findings of one class become one entry, and a lease's counterexample has that lease's requests around it", async () => {
  const lease = (id: string, seconds: number, ttlSeconds: number): LeaseRecord => {
    const [startNs, outcome] = [seconds * S, { kind: "ok", ttlSeconds } as const];
    return { type: "lease", lease: id, action: "keepalive", member: "n1", startNs, endNs: startNs + MS, outcome };
  };
  const findings = ["a", "b"].map((id) =>
    anomaly("TTL", "early expiry")(`${id} expired`, lease(id, 7, 0), lease(id, 6, 4)),
  );
  const records = ["a", "b"].flatMap((id) => [lease(id, 5, 4), lease(id, 6, 4), lease(id, 7, 0)]);
  const page = await pageOf({ ...withChecks(failedCheck("own", findings)), records });
  const text = textOf(incidentsIn(page));
  assert.deepEqual(text.match(/\d\. early expiry|\w expired/g), [
    "1. early expiry",
    "a expired",
    "1. early expiry",
    "b expired",
  ]);
  const spans = surroundingsOf(page).filter(({ badge }) => badge === undefined);
  assert.deepEqual(
    spans.map(({ lane, from, label }) => [lane, from, label]),
    [["lease a · n1", 5 * S, "keepalive a → TTL 4 s"]],
  );
});

test("every time chart marks the violation, also one that the final reads found after the load", async () => {
  const late = { ...STALE_READ, class: "lost write", atNs: 12.7 * S };
  const page = await pageOf(withChecks(failedCheck("converged", [late]), failedCheck("linearizable", [STALE_READ])));
  const figures = ["timeline", "time", "members", "distribution", "capacity"]
    .map((id) => sectionOf(page, id))
    .join("")
    .split("<figure")
    .slice(1)
    .filter((figure) => !figure.includes('id="distribution-'));
  assert.equal(figures.length, 10);
  for (const figure of figures)
    assert.match(figure, /href="#incident-1">1\. stale read<.*href="#incident-2">2\. lost write</);
});

test("the nearest log lines surround the moment, and a flood of similar ones hides nothing", () => {
  const lines = (/<ol class="logs">[\s\S]*?<\/ol>/.exec(PAGE)?.[0] ?? "").split("</li>").slice(0, -1).map(textOf);
  assert.deepEqual(lines, [
    "6.000 s n1 info stepped down term=3",
    "6.200 s n2 info became leader term=3",
    "7.000 s n1 info dropped message 100 term=3",
    "7.000 s stale read",
    "7.001 s n1 info dropped message 101 term=3",
    `7.500 s n2 info ${HOSTILE} term=3`,
  ]);
});

test("lines from before the load are folded, and a later occurrence is shown with its own time", async () => {
  const finding = { ...STALE_READ, atNs: 1.5 * S, shownNs: 3 * S };
  const logs = {
    n1: [
      [0.4, "serving"],
      [2, "slow"],
    ],
  } as const;
  const page = await pageOf(withChecks(failedCheck("linearizable", [finding])), logs);
  const text = textOf(incidentsIn(page));
  assert.match(
    text,
    /at 3\.000 s .* need not be the worst of the 313 \. The first had only an old revision, and came at 1\.500 s/,
  );
  assert.match(
    text,
    /2\.000 s n1 info slow term=3 3\.000 s stale read 1 line from the start-up 0\.400 s n1 info serving/,
  );
});

slowTest("the commands start faultline as the run did, and name the failure to shrink", async () => {
  const exit = { kind: "member-exited", code: 2, signal: null, planned: false, crashed: true } as const;
  const crashes = ["n2", "n3"].map(
    (member, i): RunEvent => ({ ...exit, member, atNs: (9 + i) * S, reason: `panic at ${i}` }),
  );
  const watch = failedCheck("watch", [{ ...STALE_READ, rule: "Reliable" }], { rules: ["Reliable"] });
  const run = {
    ...withChecks(watch),
    events: [...RUN.events, ...crashes],
    plan: { ...RUN.plan, plugins: ["/my plugin.js"] },
  };
  const own = { program: "node main.js", plugins: ["/my plugin.js"], ownPlan: [] };
  const text = textOf(incidentsIn(await pageOf(run, undefined, own)));
  assert.match(
    text,
    / Violations and crashes .* 2\. crash at 9\.000 s n2 crashed: panic at 0 It came .* 1 more n3 crashed/,
  );
  assert.match(text, /Repeat the run node main\.js run steady --seed 7 /);
  assert.match(text, /node main\.js shrink \S+run-\w+ --check 'watch \(Reliable\)' --plugin '\/my plugin\.js' /);
  assert.match(text, /node main\.js shrink \S+ --check crash .* node main\.js pack \S+ > run\.yaml/);
  const trusted = await pageOf(run, undefined, { ...own, trust: true });
  assert.match(textOf(incidentsIn(trusted)), /--check crash .* --trust .* pack \S+ --trust > run\.yaml/);
  for (const command of ["node theirs.js run p --trust", "touch marker; faultline run p --trust"]) {
    const received = textOf(await pageOf({ ...run, samples: { ...run.samples, command } }));
    assert.match(received, /Repeat the run faultline run \S+ .*bug report\W*faultline pack \S+ > run\.yaml/);
    assert.doesNotMatch(received, /theirs\.js|marker|faultline \w+ \S+( --check \w+)? --(trust|plugin)/);
  }
  const external = { ...RUN, plan: { ...RUN.plan, target: { kind: "endpoints", endpoints: [] } as const } };
  assert.doesNotMatch(incidentsIn(await pageOf(external)), /shrink/);
});

test("findings without a counterexample become one entry, drawn from their operations in the history", async () => {
  const findings = [0, 1, 2].map(
    (i): Finding => ({ text: `finding ${i}`, operations: [1000, 1003 + i], atNs: (3 + i) * S }),
  );
  const imported = { text: "imported", operations: [1000], atNs: null, sources: [{ file: "history.edn", line: 1000 }] };
  const page = await pageOf(
    withChecks(
      failedCheck("linearizable", findings, { findingsTotal: 296 }),
      failedCheck("own", [imported], { label: "My check" }),
    ),
  );
  assert.deepEqual(
    rowsOf(page).map(({ kind }) => kind),
    ["other", "other"],
  );
  const text = textOf(incidentsIn(page));
  assert.match(text, /client 4 · n2 put k11 = 1000 → revision 1000 .* 2 more finding 1 operations 1000, 1004 in/);
  assert.match(text, /zgrep -E '"type":"operation","id":\(1000\|1003\),'/);
  assert.match(text, /2\. own violation My check imported history\.edn:1000 Repeat/);
  assert.match(textOf(sectionOf(page, "checks")), /293 more findings/);
});

test("without a readable history the counterexample is still drawn, and the report says what is missing", async () => {
  const { records: _, ...withoutHistory } = RUN;
  const folder = await folderOf(RUN);
  truncateSync(join(folder, "history.jsonl.gz"), 2000);
  const pages = {
    "the file is missing": await pageOf(withoutHistory),
    truncated: readFileSync(await writeReport(folder), "utf8"),
  };
  for (const [problem, page] of Object.entries(pages)) {
    assert.match(page, new RegExp(`Cannot read the history: [^<]*${problem}`));
    assert.equal(rowsOf(page).length, 4);
    assert.doesNotMatch(page, /Zoom out to/);
  }
});

slowTest(
  "the section stays under 200 KB with many long, incompressible and hostile findings, which stay text",
  async () => {
    const noise = (id: number): string => createHash("sha512").update(String(id)).digest("base64");
    const long = HOSTILE.repeat(50);
    const steps = Array.from({ length: 40 }, (_, i) =>
      step(`${i}${long}`, long, 6 * S + i * MS, MS, { request: long, response: long }),
    );
    const counterexample = { steps, conflict: { wrong: 39, against: 20, reason: long } };
    const huge = { ...STALE_READ, text: long, class: long, rule: long, byMember: { [long]: 1 }, counterexample };
    for (const findings of [[STALE_READ], Array(8).fill(STALE_READ), Array(100).fill(huge)]) {
      const page = await pageOf(
        partitionedRun(
          [
            failedCheck(
              "linearizable",
              findings.map((one, i) => ({ ...one, class: `${i} ${one.class}` })),
            ),
          ],
          (id) => HOSTILE + noise(id),
        ),
      );
      const bytes = Buffer.byteLength(incidentsIn(page) + plotScript() + PLOT_STYLE + INCIDENT_STYLE);
      assert.ok(bytes < 200_000, `${bytes} bytes for ${findings.length} findings`);
      assert.deepEqual(
        rowsOf(page)
          .slice(-2)
          .map(({ kind }) => kind),
        ["reason", "wrong"],
      );
      if (findings.length < 100) assert.match(page, /Zoom out to/);
      onlyOwnScripts(page);
      assert.equal(/<script>alert|<b>bold/.test(page), false);
    }
  },
);

test("an anomaly is dated by the heal of its member, and not by a fault that lasts throughout", async () => {
  const latency: RunEvent = { atNs: 2 * S, kind: "fault-injected", fault: "latency", members: [], description: "" };
  const events = [...RUN.events, latency].sort((a, b) => a.atNs - b.atNs);
  const textsAt = async (atNs: number): Promise<readonly string[]> => {
    const check = failedCheck("linearizable", [{ ...STALE_READ, atNs, byFault: { latency: 313 } }]);
    const terminal = withPrecedingFaults(check, events).findings.flatMap(findingLines).join("\n");
    return [terminal, textOf(await pageOf({ ...withChecks(check), records: [], events }))];
  };
  for (const text of await textsAt(9.3 * S)) assert.match(text, /came 1\.3 s after partition healed/);
  for (const text of await textsAt(1.5 * S)) assert.doesNotMatch(text, / came |latency \(?313/);
});
