/**
 * The part of plan.json that can be validated without the run's plugins, which a report must not load. A plan that is
 * run again goes through the plan parser, which also validates the settings of each kind.
 */
import { z } from "zod";
import { OPERATION_CLASSES } from "../../model/operations.ts";
import { text, texts } from "./format.ts";
import { TRAITS } from "./shared.ts";

const loop = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("closed"), concurrency: z.number() }),
  z.object({ kind: z.literal("open"), ratePerSecond: z.number() }),
]);

const phase = z.object({
  name: text,
  loop,
  durationMs: z.number(),
  mix: z.partialRecord(z.enum(OPERATION_CLASSES), z.number()),
  measured: z.boolean(),
});

const fault = z.object({
  name: text.optional(),
  fault: z.object({ kind: text }),
  phase: text,
  atMs: z.number(),
  everyMs: z.number().optional(),
  durationMs: z.number(),
});

const app = z.object({
  name: text,
  command: texts.optional(),
  prepare: texts.optional(),
  ready: z.object({ command: texts.optional() }).optional(),
  probe: z.object({ command: texts }).optional(),
  verify: z.union([texts, z.object({ command: texts })]).optional(),
  files: texts.optional(),
  count: z.int(),
  dir: text,
  env: z.record(text, text),
  passEnv: texts.optional(),
  publicSettings: z.boolean().optional(),
});

/** A map or null under this key is the settings of a plugin's workload (upgrade/plan.ts). */
const apps = z.union([z.array(app), z.object({})]).nullish();

export const PLAN_OUTLINE: z.ZodType = z.object({
  name: text,
  description: text.optional(),
  target: z.object({
    kind: text,
    traits: TRAITS.optional(),
    endpoints: texts.optional(),
    availability: z
      .object({ electionTimeoutMs: z.number().positive().optional(), recoveryMs: z.number().positive().optional() })
      .optional(),
  }),
  members: z.int().nonnegative(),
  plugins: texts.optional(),
  seed: z.number(),
  keys: z.object({ prefix: text, count: z.number() }),
  clients: z.object({ deadlineMs: z.number(), watchersPerMember: z.number() }),
  apps,
  phases: z.array(phase),
  faults: z.array(fault),
  checks: texts,
  thresholds: texts.optional(),
  failOnLog: texts.optional(),
});
