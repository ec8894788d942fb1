/** An application of two scripted instances in logical time, from its plan to the result of a check. */

import { AppRecorder } from "../../../../src/harness/apps/history/recorder.ts";
import { type App, instanceNames } from "../../../../src/harness/apps/model/app.ts";
import type { AppContext } from "../../../../src/harness/apps/run/context.ts";
import type { Span } from "../../../../src/harness/metrics/intervals.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { APP_RECORD } from "../../../../src/harness/stored/formats/events.ts";
import { LogicalTime } from "../../../client/logical-network.ts";
import { checkOne } from "../../checks/check-one.ts";
import { INLINE } from "../../patterns/inline.ts";

export const FIRST = "w-n1";
export const SECOND = "w-n2";
const COMMAND_MS = 100;

export class Rig {
  readonly time: LogicalTime;
  readonly recorder: AppRecorder;
  readonly context: AppContext;
  readonly events: RunEvent[] = [];
  /** The instance of each command that has run. */
  readonly commands: string[] = [];
  /** The output of a command that begins now and succeeds, or else its exit code. */
  answer: (instance: string, seconds: number) => string | number = () => "";

  constructor(keys: object, time = new LogicalTime()) {
    const plan = {
      name: "a",
      apps: [{ name: "w", command: ["w"], count: 2, ...keys }],
      phases: [{ name: "p", duration: "1s" }],
    };
    const app = parsePlan(JSON.stringify(plan), "a.yaml", () => 1, BUILT_IN).apps?.[0] as App;
    const nowNs = (): number => time.clock.nowMs * 1e6;
    this.time = time;
    this.recorder = new AppRecorder(app, { ...INLINE, nowNs });
    this.context = {
      app,
      recorder: this.recorder,
      clock: time.clock,
      signal: new AbortController().signal,
      journal: { nowNs, events: this.events, note: () => undefined, endEarly: () => undefined },
      apps: {
        run: async (_app, _argv, _signal, { instance }) => {
          this.commands.push(instance);
          const answer = this.answer(instance, nowNs() / 1e9);
          await time.sleep(COMMAND_MS);
          return typeof answer === "string"
            ? { code: 0, signal: null, output: answer }
            : { code: answer, signal: null, output: "refused\n" };
        },
      },
    };
    for (const instance of instanceNames(app)) this.recorder.add({ kind: "started", instance });
  }

  print(instance: string, line: string): void {
    this.recorder.output(instance, Buffer.from(`${line}\n`));
  }

  /** Records a fault that lasts as long as `during`. */
  async fault(fault: string, members: string[], during: () => Promise<void>): Promise<void> {
    const { nowNs } = this.context.journal;
    this.events.push({ atNs: nowNs(), kind: "fault-injected", fault, members, description: "" });
    await during();
    this.events.push({ atNs: nowNs(), kind: "fault-healed", fault });
  }

  /** Ends the run, and checks its records as they are read from a file. */
  check(name: string, hostStalls: Span[] = []): CheckResult {
    this.recorder.end();
    const records = this.recorder.records.map((record) => APP_RECORD.parse(JSON.parse(JSON.stringify(record))));
    return checkOne(name, { events: this.events }, { apps: { planned: [this.context.app], records, hostStalls } });
  }
}

/** The class of the first finding, the cause of a doubt, "warning" or "valid". */
export function gist({ findings, cause, warnings, verdict }: CheckResult): string {
  return findings[0]?.class ?? cause ?? (warnings === undefined ? verdict : "warning");
}
