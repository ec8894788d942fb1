/** Builds failed runs from a few findings, events, log lines and requests. All times are in seconds. */

import { divergenceOf } from "../../../src/harness/checks/divergence.ts";
import { diagnose } from "../../../src/harness/diagnosis/diagnose.ts";
import { RequestFacts } from "../../../src/harness/diagnosis/facts.ts";
import { logParser } from "../../../src/harness/diagnosis/timeline.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { EMPTY_PLAN } from "../../../src/harness/reproduce/hunt/generate/search-space.ts";
import type { DiagnosedRun } from "../../../src/harness/reproduce/hunt/triage/groups.ts";
import { trialOf } from "../../../src/harness/reproduce/trials/trial.ts";
import { VALID, verdictOf } from "../reproduce/failures.ts";

const PLAN = parsePlan(EMPTY_PLAN, "p", () => 1, BUILT_IN);

/** Something that a run has recorded. */
export type Part = Partial<Record<"finding" | "event" | "entry" | "record" | "outage" | "plan" | "frames", object>>;

export function step(at: number, fields: object = {}): object {
  return { member: "n1", startNs: at * 1e9, endNs: at * 1e9, outcome: "ok", revision: null, entries: [], ...fields };
}

/** A wrong response of n1. `kind` is "check/class/rule", and the first of `others` is the step that it contradicts. */
export function found(at: number, kind: string, ...others: object[]): Part {
  const [check, name, rule] = kind.split("/");
  const conflict = { wrong: 0, against: others.length > 0 ? 1 : null };
  const counterexample = { steps: [step(at, { revision: 100 }), ...others], conflict };
  return { finding: { check, class: name, rule, text: kind, atNs: at * 1e9, operations: [], counterexample } };
}

export function event(at: number, kind: string, fields: object = {}): Part {
  return { event: { atNs: at * 1e9, kind, member: "n1", ...fields } };
}

export function crash(at: number, reason: string): Part {
  return event(at, "member-exited", { crashed: true, reason });
}

export function restart(at: number, member = "n1"): Part[] {
  return [event(at, "fault-injected", { members: [member] }), event(at + 0.5, "member-started", { member })];
}

export function pause(at: number, member = "n1"): Part[] {
  const fault = "pause";
  return [
    event(at, "fault-injected", { fault, members: [member], pauses: true }),
    event(at + 3, "fault-healed", { fault }),
  ];
}

export function logLine(at: number, msg: string, fields: object = {}, member = "n1"): Part {
  return { entry: logParser(member, 0)(JSON.stringify({ level: "info", ts: new Date(at * 1000), msg, ...fields })) };
}

/** A put of this form, with the id 1. */
export function put(at: number, form: string, outcome: object): Part {
  return {
    record: { ...step(at), type: "operation", id: 1, request: { kind: "put", key: "k", form, at: 2 }, outcome },
  };
}

/** A run of three members that n1 leads, on this version of Go etcd, or without one on another store. */
export function diagnosedRun(parts: readonly Part[], version?: string, isRelease = true): DiagnosedRun {
  const start = [...["n1", "n2", "n3"].map((member) => event(0, "member-started", { member })), event(0, "leader")];
  const all = (name: keyof Part) =>
    [...start, ...parts].flatMap((part) => part[name] ?? []).sort((a, b) => a.atNs - b.atNs);
  const checks = [...new Set(all("finding").map(({ check }) => check))].map((check) => {
    const findings = all("finding").filter((finding) => finding.check === check);
    return { ...VALID, check, verdict: "invalid", findings, rules: findings.flatMap(({ rule }) => rule ?? []) };
  });
  const events = all("event");
  const crashReasons = events.flatMap(({ crashed, reason }) => (crashed ? reason : []));
  const crashed = events.flatMap(({ crashed, member }) => (crashed ? member : []));
  const logged = events.filter(({ kind }) => kind === "failure-logged");
  const divergence = divergenceOf(checks, events) ?? undefined;
  const verdict = verdictOf({
    checks: [...checks, VALID],
    liveness: all("outage"),
    crashed,
    crashReasons,
    logged,
    divergence,
  });
  const requests = new RequestFacts();
  for (const record of all("record")) requests.add(record);
  const plan = { ...PLAN, ...all("plan")[0] };
  const frames = new Map(all("frames").flatMap(Object.entries));
  const trial = trialOf(verdict, events);
  const builds = version === undefined ? [] : [{ version, isRelease }];
  const diagnoses = diagnose(trial.failures, { plan, verdict, events, log: all("entry"), frames, requests }, builds);
  return { ...trial, plan, folder: "run", diagnoses };
}
