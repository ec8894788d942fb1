/**
 * Lines of progress, warnings and advice that only a real cluster or host provokes. The slow tests compare their
 * outputs with what these functions return, and messages.txt has the words.
 */

import { bugText } from "../../../src/commands/bug-text.ts";
import { diagnosisText } from "../../../src/commands/doctor/doctor.ts";
import { textOf } from "../../../src/commands/inspect/inspect.ts";
import { issue } from "../../../src/env/node/pki.ts";
import { durabilityEvidence, unsynced } from "../../../src/harness/bench/compare/syncs.ts";
import { LINEARIZABLE } from "../../../src/harness/checks/linearizable.ts";
import { RESTARTED } from "../../../src/harness/checks/restarted.ts";
import { handshakeAdvice } from "../../../src/harness/host/handshake.ts";
import { inTestIntervals } from "../../../src/harness/metrics/test-intervals.ts";
import { whyNoPlace } from "../../../src/harness/metrics/thresholds.ts";
import { mismatchText } from "../../../src/harness/model/metadata.ts";
import { decideOutcome, fullDiskEvidence } from "../../../src/harness/model/outcome.ts";
import { outsideKillWarnings } from "../../../src/harness/model/outside-kills.ts";
import { roundTripWarning } from "../../../src/harness/model/round-trip-warning.ts";
import { ONLY_ITS_TEST_REPEATS, passedTestsText, testEvidence } from "../../../src/harness/model/tests.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { doubtBesideFindings } from "../../../src/harness/policy/accepted-doubts.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { consentAdvice, repeatSection } from "../../../src/harness/report/run/repeat.ts";
import { eventText } from "../../../src/harness/report/text/event.ts";
import { causeStep } from "../../../src/harness/report/text/paired-steps.ts";
import { relistFacts } from "../../../src/harness/report/text/relist.ts";
import { controlText } from "../../../src/harness/reproduce/shrink/threshold.ts";
import { relistWarnings, withListAdvice } from "../../../src/harness/run/evaluate/list-warnings.ts";
import { lateRestartWarnings } from "../../../src/harness/run/evaluate/outside-restarts.ts";
import { stabilityWarnings } from "../../../src/harness/run/evaluate/stability.ts";
import { quorumlessReadWarnings } from "../../../src/harness/run/evaluate/with-metrics.ts";
import { unknownQuotaText } from "../../../src/harness/run/external/quota-guard.ts";
import { whyNotInPrivateNetwork } from "../../../src/harness/run/launch/private-network.ts";
import { uncheckedWarnings } from "../../../src/harness/run/left-out.ts";
import { exitText } from "../../../src/harness/run/managed-cluster.ts";
import { toWriteError } from "../../../src/harness/run/write-error.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { lostSettingEvidence } from "../../../src/harness/suite/previous/lost-settings.ts";
import { suiteWarnings } from "../../../src/harness/suite/start/warnings.ts";
import { sameBuildText } from "../../../src/harness/targets/same-build.ts";
import { CA, CLIENT } from "../../support/tls.ts";

type Texts = readonly (string | { readonly summary: string })[];

const EXIT = { kind: "member-exited", member: "n2", code: null, signal: "SIGKILL", planned: false, crashed: false };
const EVENTS = [
  { kind: "phase-started", phase: "steady" },
  { kind: "leader", member: "n1", term: 2 },
  { kind: "fault-injected", fault: "cut", description: "leader n1 cut off from its peers" },
  { kind: "fault-healed", fault: "cut" },
  { kind: "fault-healed", fault: "cut", silenceNs: 3e9 },
  EXIT,
  { ...EXIT, code: 2, signal: null, crashed: true, reason: "out of luck" },
  { kind: "relist-ended", apiServers: 3, completed: 2 },
  { kind: "converged", converged: true, revisions: { n1: 9, n2: 9 } },
  { kind: "recovery-probed", members: [], shapes: [], failures: [] },
  { kind: "ended-early", reason: "a violation was found" },
];

function handshakes(): Texts {
  const expired = issue("expired", { startsMs: Date.UTC(2020, 0, 1), expiresMs: Date.UTC(2020, 0, 2) });
  const refused = "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED";
  return [
    ["CERT_UNTRUSTED", {}],
    ["CERT_UNTRUSTED", { ca: CA }],
    ["ERR_TLS_CERT_ALTNAME_INVALID", {}],
    [refused, {}],
    [refused, CLIENT],
    [refused, expired],
  ].map(([code, tls]) => handshakeAdvice(Object.assign(new Error(), { code }), tls));
}

const API_SERVERS = { apiServers: 1, pageKeys: 10, listEvery: "1s", compactEvery: "1m", keysPerLease: 1 };

function planWith(keys: object) {
  const phases = [{ name: "steady", open: { ratePerSecond: 10 }, duration: "1s", mix: { put: 1 } }];
  return parsePlan(JSON.stringify({ name: "p", phases, ...keys }), "p", () => 1, BUILT_IN);
}

function relists(): Texts {
  const plan = planWith({ kubernetes: { ...API_SERVERS, relistAfter: "1s", listDeadline: "1s" } });
  const interval = (startNs: number, peakBytes: number) => ({ startNs, durationNs: 1e9, memory: { peakBytes } });
  const stretches = [interval(0, 1e8), { ...interval(1e9, 2e8), isRelist: true }];
  const doubt = { subject: "check lists", source: { type: "check", name: "lists" }, cause: "nothing-to-check" };
  const verdict = { outcome: decideOutcome([], [{ ...doubt, kind: "inconclusive", summary: "" }]) };
  const timeouts = [{ kind: "lists-timed-out", timeouts: 1, lists: 1 }];
  return [
    ...relistFacts({ relists: { started: 3, completed: 3 }, stretches }).map((fact) => fact.join(": ")),
    ...relistWarnings(plan, {}, []),
    withListAdvice(verdict, plan, timeouts).outcome.reasons[0].advice,
  ];
}

function warningsOfRuns(): Texts {
  const fastest = { member: "n1", latencyNs: 1e6, roundTripNs: 1e8 };
  const late = { outsideRestarts: [{ member: "b", count: 1, lastNs: 2 }] };
  const leases = { count: 1, ttl: "30s", keepAliveEvery: "1s" };
  const doubt = { cause: "other-clients", text: "another client wrote a" };
  return [
    ...stabilityWarnings({ events: [], samples: { electionsWithoutFault: 3 } }),
    ...lateRestartWarnings(late, [{ kind: "phase-ended", phase: "steady", atNs: 1 }]),
    ...quorumlessReadWarnings({ quorumlessReads: { count: 90, reads: 100, fastest } }),
    ...outsideKillWarnings([{ ...EXIT, atNs: 2e9 }]),
    ...uncheckedWarnings(planWith({ leases, checks: ["linearizable"] }), BUILT_IN),
    ...doubtBesideFindings({ check: "linearizable", verdict: "invalid", doubt }),
    roundTripWarning([{ requestedMs: 0.4, measuredMs: 0 }], "toxiproxy"),
    whyNoPlace("put@d.run.outage", ["a", "b", "c"]),
    LINEARIZABLE.whenEmpty,
    RESTARTED.whenEmpty,
    mismatchText({ entry: 'user "a"', values: { n1: "present", n2: "present" }, expected: { values: ["absent"] } }),
    RESTARTED.check({ operations: [], watchers: [], events: [] }, {}).advice,
  ];
}

function errors(): Texts {
  const full = Object.assign(new Error("ENOSPC"), { syscall: "write" });
  const passed = { outcome: { status: "PASS", reasons: [] }, headline: "All checks passed" };
  return [
    ...[null, passed].map((verdict) => toWriteError(full, "reports/run-1", verdict).message),
    ...fullDiskEvidence("ENOSPC"),
    unknownQuotaText(2 ** 30),
    bugText("Error: planted", []),
    bugText("Error: planted", ["--trust"]),
    ...[false, true].map((crashed) => exitText({ ...EXIT, crashed }, "logs")),
  ];
}

function builds(): Texts {
  const previous = [{ target: "etcd", command: "faultline run p" }];
  const result = { text: "put.run.errors < 1%", figure: "put.run.errors", value: 0, unit: "share", samples: 100 };
  return [
    unsynced({ flushed: 0 }),
    unsynced({ flushed: 0, isOwnCount: true }),
    ...durabilityEvidence({ flushed: null }, "ts"),
    sameBuildText("ts", "ts"),
    causeStep({ metric: "put.steady.p50", median: 1, limit: { text: "put.steady.p50 +20%" } }, { isProfiled: true })
      .text,
    lostSettingEvidence({ previous, ended: [{ headline: "n1 did not start" }] }),
    ...["met", "missed"].map((verdict) => controlText({ faults: [{}] }, { withoutFaults: [{ ...result, verdict }] })),
  ];
}

function tests(): Texts {
  const passed = testEvidence([{ kind: "test-ended", test: "first" }]);
  const endings = ["skipped", "expected-failure", "not-failed"];
  const stretches = [["slow"], ["slow", "more"]].map((faults) => ({ name: faults.join("+"), faults }));
  const results = ["slow", "typo"].map((name) => ({ figure: `client.${name}.call-errors`, verdict: "met" }));
  return [
    ...inTestIntervals(results, { stretches }).map(({ reason }) => reason),
    ...testEvidence([{ kind: "test-ended", test: "second", error: { message: "expected 1\nbut got 2" } }]),
    ...testEvidence(endings.map((ending) => ({ kind: "test-ended", test: "third", ending }))),
    ...[[], passed, [...passed, ...passed]].map((notes) => passedTestsText({ notes })),
    ONLY_ITS_TEST_REPEATS,
  ];
}

async function startsOfSuites(): Promise<Texts> {
  const load = (keys: object) =>
    loadSuite(
      "-",
      { registry: BUILT_IN, trust: true },
      JSON.stringify({ name: "own", budget: "5m", mustFail: null, ...keys }),
    );
  const refused = await load({
    targets: ["ts", "grpc-proxy"],
    plans: [{ plan: "quickstart", set: { peerTls: true } }],
  });
  const late = await load({ plans: ["steady", "short"] });
  return [...suiteWarnings(refused), ...suiteWarnings({ ...late, budgetMs: 1000 })];
}

function namespaces(): Texts {
  const need = { setting: "`as: blackhole`" };
  return ["docker", "kubernetes"].map((runtime) => whyNotInPrivateNetwork({ target: { kind: "ts" }, runtime }, need));
}

function repeats(): Texts {
  const repeat = { file: "p.yaml", text: "name: p", command: "faultline run p.yaml", runsPrograms: true };
  const { title, body } = repeatSection({ ...repeat, missingConsent: null, needs: ["the value of env.API_TOKEN"] });
  return [title, body.markup, consentAdvice("--trust")];
}

function diagnoses(): Texts {
  const node = { name: "node", state: "ok", found: "26.0.0", remedy: null };
  const disk = { name: "disk", state: "missing", needed: true, found: "ENOTDIR", enables: "runs", remedy: "use --out" };
  const host = { faultlineVersion: "1.0.0", platform: "linux x64" };
  return [
    diagnosisText({ ...host, ready: true, findings: [node] }),
    diagnosisText({ ...host, ready: false, findings: [node, disk] }),
  ];
}

function inspections(): Texts {
  const segments = [{ file: "wal/1.wal", firstIndex: 1, bytes: 200 }];
  const records = [
    { segment: "wal/1.wal", offset: 54, batch: 1, kind: "entry", index: 1, term: 2, bytes: 9, what: "put" },
  ];
  const snapshots = [{ file: "snap/3.snap", kind: "made", index: 3, term: 2, bytes: 19 }];
  return [
    { end: { kind: "whole", offset: 200 }, snapshots },
    { end: { kind: "torn", offset: 100, droppedBytes: 100 }, snapshots: [] },
    { end: null, snapshots: [] },
  ].map((rest) => textOf({ cluster: "c1", member: "a1", segments, records, ...rest }));
}

const GROUPS: Readonly<Record<string, () => Texts | Promise<Texts>>> = {
  progress: () => EVENTS.map(eventText),
  "warnings and doubts of a run": warningsOfRuns,
  relists,
  "errors and exits": errors,
  "failed TLS handshakes": handshakes,
  "comparisons, suites and shrunk plans": builds,
  "tests that use the library": tests,
  "the start of a suite": startsOfSuites,
  "private networks": namespaces,
  "how a page repeats its run": repeats,
  doctor: diagnoses,
  inspect: inspections,
};

export function messages(): Promise<readonly string[]> {
  return Array.fromAsync(Object.entries(GROUPS), async ([title, texts]) => {
    const lines = (await texts()).map((one) => `${one.summary ?? one}\n`);
    return `=== ${title}\n${lines.join("")}`;
  });
}
