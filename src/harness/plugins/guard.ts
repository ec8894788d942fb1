/**
 * Wraps a plugin's kinds so that a bug in them (an exception, a wrong return value, a promise that never settles) is
 * attributed to the plugin, and ends in a usage error or an inconclusive run: never in a pass or a hang.
 */

import { inspect } from "node:util";
import { z } from "zod";
import type { CheckKind } from "../checks/kind.ts";
import type { ActiveFault, FaultKind } from "../faults/fault.ts";
import { LoadError, type Workload, type WorkloadKind } from "../load/kind.ts";
import { FAULT_CONDITIONS } from "../model/plan.ts";
import { ACTIVITY_SIGNS, type FaultRanges } from "../plan/ranges.ts";
import { TargetError, type TargetKind } from "../targets/target.ts";
import { messageOf, PluginError } from "./error.ts";

/**
 * Timeout for each asynchronous method of a plugin. For a method that takes an `ended` signal, it starts when that
 * signal aborts.
 */
export const PLUGIN_TIMEOUT_MS = 60_000;

/** A method that reads `ended.aborted` this often in one turn of the event loop is taken to be in a busy loop. */
const ENDED_READS_MAX = 100_000;

const WORKLOAD_METHODS = ["during", "finish", "cleanUp", "close"] as const;

const executable = z.object({ command: z.array(z.string()).min(1) });
const activeFault = z.object({ members: z.array(z.string()), description: z.string() });
const declaredActivities = z.array(z.object({ name: z.string().min(1) })).optional();
const verification = z.string().nullable();
const refusal = z.string().min(1).nullish();
const count = z.int().nonnegative();
const finding = z.object({
  text: z.string(),
  operations: z.array(z.int()).default([]),
  atNs: z.number().nullable().default(null),
});
const checkReport = z.object({ checked: count, findings: z.array(finding), summary: z.string().exactOptional() });
const checkResult = z.object({
  verdict: z.enum(["valid", "invalid", "unknown"]),
  summary: z.string(),
  findings: z.array(finding),
  findingsTotal: count,
  rules: z.array(z.string()).exactOptional(),
  judged: count.exactOptional(),
});
const observation = z.object({ members: z.record(z.string(), z.string().nullable()), text: z.string() });

export function guardTarget(kind: TargetKind): TargetKind {
  const what = `target ${kind.name}`;
  return {
    ...withHooks(kind, what, ["parse", "whyInvalid", "guess", "format", "describe"]),
    // `resolve` has no timeout: it may have to build the server, and the run's signal can abort it.
    async resolve(target, context) {
      try {
        const resolved = await kind.resolve(target, context);
        return { ...resolved, ...returned("resolve", executable, resolved) };
      } catch (error) {
        throw new TargetError(`${what}: ${messageOf(error)}`);
      }
    },
  };
}

export function guardFault(kind: FaultKind): FaultKind {
  const hooks = [
    "minMembers",
    "validate",
    "programs",
    "memberFlags",
    "diskNeeds",
    "spares",
    "usesFailpoints",
    "usesInstruments",
    "usesEmbeddedProxy",
    "refuse",
    "refuseRole",
    "onStock",
  ] as const;
  return {
    ...withHooks(kind, `fault ${kind.name}`, hooks),
    ...(kind.ranges && { ranges: guardRanges(kind.ranges, `fault ${kind.name}`) }),
    async inject(settings, context) {
      const undo = (step: () => Promise<void>): void => context.undo(() => settle("undo", step));
      const active = await settle("inject", () => kind.inject(settings, { ...context, undo }));
      const note = (error: unknown): void => context.log(`${context.name}: afterHeal failed: ${messageOf(error)}`);
      return { ...returned("inject", activeFault, active), ...guardActive(active, note) };
    },
  };
}

function guardRanges(ranges: FaultRanges, what: string): FaultRanges {
  const { activities, hold } = ranges;
  if (!declaredActivities.safeParse(activities).success)
    throw new PluginError(`${what}: ranges.activities must be a list of objects with a name`);
  for (const { name, shownBy, until } of activities ?? []) {
    if (shownBy !== undefined && !ACTIVITY_SIGNS.includes(shownBy))
      throw new PluginError(`${what}: shownBy of the activity ${name} must be one of ${ACTIVITY_SIGNS.join(", ")}`);
    if (until !== undefined && !FAULT_CONDITIONS.includes(until))
      throw new PluginError(`${what}: until of the activity ${name} must be one of ${FAULT_CONDITIONS.join(", ")}`);
  }
  if (hold !== undefined && typeof hold?.settings !== "function")
    throw new PluginError(`${what}: ranges.hold must have a function \`settings\``);
  return {
    ...withHooks(ranges, what, ["settings", "until", "sweep", "usesUp"]),
    ...(activities && { activities: activities.map((activity) => withHooks(activity, what, ["settings", "isIn"])) }),
    ...(hold && { hold: withHooks(hold, what, ["settings", "isIn"]) }),
  };
}

function guardActive(active: ActiveFault, note: (error: unknown) => void): Partial<ActiveFault> {
  const guarded: Partial<ActiveFault> = {};
  if (active.verify)
    guarded.verify = async (ended) =>
      returned("verify", verification, await runUntil("verify", ended, (own) => active.verify?.(own)));
  if (active.verifyAtEnd)
    guarded.verifyAtEnd = async () =>
      returned("verifyAtEnd", verification.optional(), await settle("verifyAtEnd", () => active.verifyAtEnd?.()));
  if (active.sustain) guarded.sustain = (ended) => runUntil("sustain", ended, (own) => active.sustain?.(own));
  if (active.afterHeal) guarded.afterHeal = () => settle("afterHeal", () => active.afterHeal?.()).catch(note);
  return guarded;
}

export function guardWorkload(kind: WorkloadKind): WorkloadKind {
  const what = `workload ${kind.name}`;
  return {
    ...withHooks(kind, what, ["validate", "exercises"]),
    ...(kind.ranges && { ranges: guardRanges(kind.ranges, what) }),
    async open(settings, context) {
      const workload = await settle("open", async (): Promise<Workload> => {
        const opened = await kind.open(settings, context);
        // An object without any method is more likely a misspelling than a workload that has nothing to end.
        if (WORKLOAD_METHODS.some((name) => typeof opened?.[name] === "function")) return opened;
        throw new Error(`open must return an object with at least one of ${WORKLOAD_METHODS.join(", ")}`);
      }).catch((error: unknown) => {
        throw new LoadError(`${what} could not start: ${messageOf(error)}`);
      });
      const broke = (error: unknown): void =>
        context.onEvent({
          atNs: context.nowNs(),
          kind: "harness-broke",
          reason: `${what} failed: ${messageOf(error)}`,
        });
      return {
        during: (phase, ended) => runUntil("during", ended, (own) => workload.during?.(phase, own)).catch(broke),
        finish: () => settle("finish", () => workload.finish?.()).catch(broke),
        restartAt: (revision) => void settle("restartAt", () => workload.restartAt?.(revision)).catch(broke),
        cleanUp: () => settle("cleanUp", () => workload.cleanUp?.()).catch(broke),
        close: () => void settle("close", () => workload.close?.()).catch(broke),
      };
    },
  };
}

export function guardCheck(kind: CheckKind): CheckKind {
  const guarded: CheckKind = {
    ...withHooks(kind, `check ${kind.name}`, ["whyNotApplicable", "isIdle"]),
    check(history, options) {
      // Copied, so that sorting or popping them does not change what the next check sees.
      const lists = { custom: [...(history.custom ?? [])], events: [...history.events] };
      const result: unknown = kind.check({ ...history, ...lists }, options);
      if (result instanceof Promise) {
        result.catch(() => undefined);
        throw new Error("check must be synchronous");
      }
      if (typeof result !== "object" || result === null || !("verdict" in result))
        return returned("check", checkReport, result);
      const full = returned("check", checkResult, result);
      if (full.verdict === "valid" && full.findings.length + full.findingsTotal > 0)
        throw new Error('check returned findings with the verdict "valid"');
      return { ...full, check: kind.name, tookMs: 0 };
    },
  };
  if (kind.observe)
    guarded.observe = async (members) =>
      returned("observe", observation, await settle("observe", () => kind.observe?.(members)));
  return guarded;
}

const REFUSAL_HOOKS = new Set(["whyNotApplicable", "whyInvalid", "refuse", "refuseRole"]);

/** A copy of `kind` in which the synchronous `hooks`, which run while a plan is validated, throw `PluginError`. */
function withHooks<Kind extends object>(kind: Kind, what: string, hooks: readonly (keyof Kind & string)[]): Kind {
  const guarded = hooks.flatMap((name) => {
    if (kind[name] === undefined) return [];
    const hook = (...args: unknown[]): unknown => {
      try {
        const value: unknown = Reflect.apply(kind[name] as () => unknown, kind, args);
        // Any other value, such as false, would count as a reason and silently disable a check.
        if (REFUSAL_HOOKS.has(name) && !refusal.safeParse(value).success)
          throw new Error(`expected a reason or null, got ${inspect(value, { depth: 0 })}`);
        return value;
      } catch (error) {
        throw new PluginError(`${what}: ${name} failed: ${messageOf(error)}`);
      }
    };
    return [[name, hook]];
  });
  return { ...kind, ...Object.fromEntries(guarded) };
}

function returned<Value>(method: string, schema: z.ZodType<Value>, value: unknown): Value {
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const { path, message } = parsed.error.issues[0] as z.core.$ZodIssue;
  throw new Error(`${method} returned an invalid value: ${path.length > 0 ? `${path.join(".")}: ` : ""}${message}`);
}

/**
 * Like `settle`, for a method that runs until `ended` aborts. A loop that awaits only settled promises blocks every
 * timer and signal handler, so it is detected by its reads of `aborted`: its signal is then aborted, and this rejects.
 */
async function runUntil<Value>(
  method: string,
  ended: AbortSignal,
  call: (ended: AbortSignal) => Value | Promise<Value>,
): Promise<Value> {
  const own = new AbortController();
  const abort = (): void => own.abort(ended.reason);
  let reads = 0;
  let isBusy = false;
  const reset = (): void => {
    reads = 0;
  };
  const aborted = (): boolean => {
    if (reads++ === 0) setImmediate(reset);
    if (reads > ENDED_READS_MAX && !isBusy) {
      isBusy = true;
      abort();
    }
    return Reflect.get(AbortSignal.prototype, "aborted", own.signal);
  };
  Object.defineProperty(own.signal, "aborted", { get: aborted });
  if (ended.aborted) abort();
  else ended.addEventListener("abort", abort, { once: true });
  const value = await settle(method, () => call(own.signal), ended);
  if (isBusy) throw new Error(`${method} blocked the event loop; does it ignore an error and retry without a pause?`);
  return value;
}

/** Calls a method that may be synchronous, and rejects if it has not settled in time. */
async function settle<Value>(method: string, call: () => Value | Promise<Value>, ended?: AbortSignal): Promise<Value> {
  let timer: NodeJS.Timeout | undefined;
  let start = (): void => undefined;
  const timeout = new Promise<never>((_, reject) => {
    const late = `${method} timed out after ${PLUGIN_TIMEOUT_MS / 1000}s`;
    start = () => {
      timer = setTimeout(() => reject(new Error(late)), PLUGIN_TIMEOUT_MS);
    };
  });
  if (ended === undefined || ended.aborted) start();
  else ended.addEventListener("abort", start, { once: true });
  try {
    return await Promise.race([call(), timeout]);
  } finally {
    ended?.removeEventListener("abort", start);
    clearTimeout(timer);
  }
}
