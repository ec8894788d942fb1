/** Takes the scripted output and traffic of an application through the recorder to the result of a check. */

import { APP_LIMITS, type AppLimits, AppRecorder } from "../../../../src/harness/apps/history/recorder.ts";
import type { App } from "../../../../src/harness/apps/model/app.ts";
import type { AppRecord, Leads } from "../../../../src/harness/apps/model/checks.ts";
import type { RunChecksOptions } from "../../../../src/harness/checks/run-checks.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { checkSome } from "../../checks/check-one.ts";
import { INLINE } from "../../patterns/inline.ts";

/** A time in seconds, an instance, and a line that it prints or something that happens to it. */
export type Step = readonly [seconds: number, instance: string, what: string | object];

export interface Scenario {
  readonly app?: Partial<App>;
  readonly leads?: Partial<Leads>;
  readonly events?: readonly RunEvent[];
  readonly stalled?: readonly [from: number, to: number];
  readonly endsAt?: number;
  readonly limits?: Partial<AppLimits>;
}

export const LEADS = {
  from: "^leading ?(?<token>\\S*)",
  until: "^down",
  token: "token",
  withinMs: 10_000,
  outputDelayMs: 500,
};
export const PAUSED = { kind: "paused" };
export const RESUMED = { kind: "resumed" };
export const exit = (code: number | null, planned = false): object => ({
  kind: "exited",
  code,
  signal: code === null ? "SIGSEGV" : null,
  planned,
});
export const revoked = (seconds: number): object => ({ kind: "lease-revoked", ttlMs: seconds * 1000 });
export const fault = (from: number, to: number, ...members: string[]): RunEvent[] => [
  { atNs: from * 1e9, kind: "fault-injected", fault: `f${from}`, members, description: "" },
  { atNs: to * 1e9, kind: "fault-healed", fault: `f${from}` },
];

/** Instances a, b and c start at 0 s, and the run ends at 60 s by default. */
export function recorded(steps: readonly Step[], scenario: Scenario = {}): NonNullable<RunChecksOptions["apps"]> {
  const leads = { ...LEADS, ...scenario.leads };
  const app = { name: "w", command: ["w"], count: 3, restart: "always", leads, ...scenario.app } as App;
  let nowNs = 0;
  const recorder = new AppRecorder(app, { ...INLINE, nowNs: () => nowNs }, { ...APP_LIMITS, ...scenario.limits });
  for (const instance of "abc") recorder.add({ kind: "started", instance });
  for (const [seconds, instance, what] of steps) {
    nowNs = seconds * 1e9;
    if (typeof what === "string") recorder.output(instance, Buffer.from(`${what}\n`));
    else recorder.add({ instance, ...what } as AppRecord);
  }
  nowNs = (scenario.endsAt ?? 60) * 1e9;
  recorder.end();
  const [from, to] = scenario.stalled ?? [0, 0];
  const hostStalls = [{ startNs: from * 1e9, endNs: to * 1e9, resource: "cpu" } as const];
  return { planned: [app], records: recorder.records, hostStalls };
}

export function resultOf(check: string, steps: readonly Step[], scenario: Scenario = {}): CheckResult {
  const apps = recorded(steps, scenario);
  return checkSome([check], { events: scenario.events ?? [] }, { apps }).checks[0] as CheckResult;
}

/** The class of the first finding, or else "warning" or the verdict. */
export function outcomes(check: string): (steps: readonly Step[], scenario?: Scenario) => string | undefined {
  return (steps, scenario) => {
    const { verdict, findings, warnings } = resultOf(check, steps, scenario);
    return verdict === "invalid" ? findings[0]?.class : verdict === "valid" && warnings ? "warning" : verdict;
  };
}
