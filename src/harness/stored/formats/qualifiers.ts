/** The format of a qualifier. */
import { z } from "zod";
import { QUALIFIER_KINDS } from "../../model/qualifier-kinds.ts";
import type { PlainKind, Qualifier } from "../../model/qualifiers.ts";
import { type Format, format, number, text } from "./format.ts";

const flag = z.literal(true).optional();

const WITH_FACTS = [
  z.object({ kind: z.literal("cpu-limit"), cores: number, isHidden: flag }),
  z.object({
    kind: z.literal("generator-saturated"),
    phase: text.optional(),
    busyPercent: number.optional(),
    lackedCpu: flag,
  }),
  z.object({ kind: z.literal("host-stall"), isMostOfInterval: z.boolean() }),
  z.object({ kind: z.literal("warming-up"), interval: text.optional(), cpuRatio: z.number().optional() }),
  z.object({ kind: z.literal("before-faults"), coveredNs: number, phaseNs: number, instead: text }),
  z.object({ kind: z.literal("in-memory"), filesystem: text }),
  z.object({ kind: z.literal("sync-unmeasured"), container: text, error: text }),
  z.object({ kind: z.literal("too-few-nodes"), members: number, nodes: number }),
  z.object({ kind: z.literal("legacy"), text, of: z.literal("before-faults").optional() }),
] as const;

const PLAIN = QUALIFIER_KINDS.filter((kind) => WITH_FACTS.every(({ shape }) => shape.kind.value !== kind));

export const QUALIFIER: Format<Qualifier> = format(
  z.discriminatedUnion("kind", [z.object({ kind: z.enum(PLAIN as PlainKind[]) }), ...WITH_FACTS]),
);
