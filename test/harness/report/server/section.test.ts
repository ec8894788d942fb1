/** The report's charts and tables of the server's side, and its top functions. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { IDLE } from "../../../../src/harness/model/plan.ts";
import type { MetricsSample, RaftState, ServerSamples } from "../../../../src/harness/model/server.ts";
import { serverPlots } from "../../../../src/harness/report/run/server/plots.ts";
import { profilesSection, readPhaseProfiles } from "../../../../src/harness/report/run/server/profiles.ts";
import { serverSection } from "../../../../src/harness/report/run/server/section.ts";
import { timelinePlot } from "../../../../src/harness/report/run/timeline.ts";
import { readServer } from "../../../../src/harness/stored/run-files.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { v8Profile } from "../../stored/profiles/v8-sample.ts";
import { HOSTILE } from "../example.ts";

const S = 1e9;
const PHASES = [{ ...IDLE, name: "steady", measured: true, durationMs: 10_000 }];

function sectionOf(server: ServerSamples | null): string | undefined {
  const events: RunEvent[] = [{ atNs: 0, kind: "phase-started", phase: "steady" }];
  const run = { plan: { phases: PHASES }, events, samples: { durationNs: 10 * S } };
  return serverSection(run, server, { id: "time", unit: "time", from: 0, to: 10 * S })?.markup;
}

function cellsOf(markup: string | undefined): readonly string[] {
  return [...(markup ?? "").matchAll(/<td[^>]*>(.*?)<\/td>/g)].map(([, cell = ""]) => cell.replace(/<.*?>/g, ""));
}

test("a stored server.json is summarized for each phase, and an earlier release's run has no section", () => {
  // Written by a run against etcd 3.7.5. Never regenerated.
  const section = sectionOf(readServer("test/harness/report/server"));
  assert.equal(
    cellsOf(section).join(" | "),
    "a/b c | 16.9 % | 45.5 MB | 205 KB | 12.7 ms | ≤ 128 ms | ≤ 128 ms | 23.3 ms | ≤ 128 ms | 3",
  );
  assert.equal(section?.match(/<figure/g)?.length, 6);
  assert.equal(sectionOf(readServer("test/harness/report/released-run")), undefined);
});

test("lines and roles break exactly at a gap", () => {
  const sample = (start: number, end: number, role: RaftState): MetricsSample => ({
    startNs: start * S,
    endNs: end * S,
    role,
    pendingProposals: end,
  });
  const metrics = [sample(0, 2, "leader"), sample(2, 4, "leaderless"), sample(4, 5, "leaderless")];
  metrics.push(sample(8, 8, "follower"), sample(8, 10, "follower"));
  const process = [0, 2, 8].map((at) => ({ startNs: at * S, endNs: (at + 2) * S, cpuSeconds: 1, residentBytes: 1 }));
  const server = { members: [{ member: "n1", process, metrics }] };
  const timeline = timelinePlot({ plan: { phases: [] }, events: [], samples: { durationNs: 10 * S }, server });
  const plots = [timeline, ...serverPlots(server)];
  const drawn = (id: string): string | undefined => {
    const plot = plots.find((one) => one.id === id);
    if (plot?.kind === "lines")
      return plot.series[0]?.points.map(([x, y]) => (y === null ? "|" : `${x / S}:${y}`)).join(" ");
    if (plot?.kind === "lanes")
      return plot.lanes[0]?.rows[0]?.map((one) => `${one.label} ${one.from / S}-${one.to / S}`).join();
    return undefined;
  };
  assert.equal(drawn("server-cpu"), "| 0:0.5 1:0.5 3:0.5 4:0.5 | 8:0.5 9:0.5 10:0.5");
  assert.equal(drawn("server-pending"), "| 2:2 4:4 5:5 | 8:8 10:10");
  // No event says when between two readings it stepped down.
  assert.equal(drawn("lanes"), "leader 0-2,knows no leader 4-5,follower 8-10");
});

test("a member without metrics is named, as text", () => {
  const section = sectionOf({ members: [{ member: HOSTILE, process: [], metrics: [] }] }) ?? "";
  assert.match(section, /No etcd metrics could be read .* of &lt;\/script&gt;/);
  assert.doesNotMatch(section, /<script|<figure|<table/);
});

test("top functions are listed per member with links to the files, and a damaged file is named", (t) => {
  const folder = temporaryDirectory(t);
  const phase = join(folder, "profiles", "1-steady");
  mkdirSync(phase, { recursive: true });
  writeFileSync(join(phase, "a%2Fb.cpuprofile"), v8Profile(["main <b>", "main <b>", "main", "(idle)"]));
  writeFileSync(join(phase, "n2.cpuprofile"), v8Profile(["main"]));
  writeFileSync(join(phase, "n3.pprof"), readFileSync("test/harness/stored/profiles/etcd-3.4.pprof").subarray(0, 99));
  const members = ["a/b", "n2", "n3", "n4"].map((member) => ({ member, process: [], metrics: [] }));
  const section = profilesSection(readPhaseProfiles(folder, PHASES, { members }))?.markup;
  assert.deepEqual(cellsOf(section), [
    ...["main a.js:1", "50.0 %", "100.0 %", "33.3 %", "100.0 %"],
    ...["&lt;b&gt; a.js:1", "50.0 %", "50.0 %", "66.7 %", "0.0 %"],
  ]);
  assert.match(section ?? "", /<a href="profiles\/1-steady\/a%252Fb.cpuprofile">a\/b.cpuprofile<\/a>, 3 samples/);
  assert.match(section ?? "", /Cannot read profiles\/1-steady\/n3.pprof: unexpected end of file/);
  assert.equal(profilesSection(readPhaseProfiles(temporaryDirectory(t), PHASES, { members })), null);
});
