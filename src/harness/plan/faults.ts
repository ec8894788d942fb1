import { z } from "zod";
import { type MaybeNamed, withNames } from "../model/fault-names.ts";
import { FAULT_TRIGGERS, LEADER_CHANGE, type Phase, type Plan, type PlannedFault, SNAPSHOT } from "../model/plan.ts";
import { duration, moment } from "./duration.ts";
import { suggestion } from "./issues.ts";
import type { ValidationError } from "./text.ts";

/** How a plan asks for one kind of fault: all that a plan's reader knows of it. */
export interface FaultSpec<Settings = unknown> {
  /** Its key in a plan, and the word for it in reports. */
  readonly name: string;
  /** One sentence for docs, schema and editors. */
  readonly description: string;
  /**
   * Of an object. What it reads from a `duration` gets a name that ends in Ms, so that a run's plan can be written as people write it.
   */
  readonly settings: z.ZodType<Settings>;
  /** The smallest cluster that the fault can be injected into. Default: 1. */
  minMembers?(settings: Settings): number;
  /** Other targets that the fault starts members with, as plans write them. They are found or built before the run. */
  programs?(settings: Settings): readonly string[];
}

/** As a person wrote it: what is left out follows from its phase. */
export interface WrittenFault extends Omit<MaybeNamed, "atMs" | "durationMs"> {
  readonly atMs: number | undefined;
  readonly durationMs: number | undefined;
}

/** A list of faults, each of one of these kinds. */
export function faultsSchema(kinds: readonly FaultSpec[]): z.ZodType<readonly WrittenFault[]> {
  const settings = Object.fromEntries(
    kinds.map(({ name, description: about, settings }) => [name, settings.describe(about).optional()]),
  );
  const fault = z
    .strictObject({
      ...settings,
      name: z
        .string()
        // Figures are named by it: of the whole run, and after a fault, there are others.
        .regex(
          /^(?!run$|after-)[a-z0-9][a-z0-9-]{0,59}$/,
          "lower-case letters, digits and dashes, at most 60, and neither `run` nor `after-` something",
        )
        .describe("What it is called in the report. By itself its kind and whom it hits.")
        .optional(),
      phase: z.string(),
      after: z
        .string()
        .describe(
          `It waits for a moment, from which \`at\` counts: \`${LEADER_CHANGE}\`; \`${SNAPSHOT}\`, when a member begins to send one to another; or another fault's name, when that has healed.`,
        )
        .optional(),
      at: moment.describe("After the phase's start; by itself at its start.").optional(),
      duration: duration.describe("By itself until the phase ends.").optional(),
    })
    .transform(({ name, phase, after, at, duration, ...asked }, context): WrittenFault => {
      const given = Object.entries(asked).filter(([, settings]) => settings !== undefined);
      const [first] = given;
      if (first === undefined || given.length > 1) {
        const names = kinds.map((kind) => `\`${kind.name}\``).join(", ");
        context.addIssue({ code: "custom", message: `a fault is exactly one of ${names}` });
        return z.NEVER;
      }
      const [kind, settings] = first;
      const times = { atMs: at, durationMs: duration, ...(after === undefined ? {} : { after }) };
      return { name, fault: { kind, ...(settings as object) }, phase, ...times };
    });
  return z.array(fault).max(100).default([]);
}

/** Names them, and fits those without a time into their phases. */
export function plannedFaults(written: readonly WrittenFault[], phases: readonly Phase[]): readonly PlannedFault[] {
  const timed = written.map((fault) => {
    const { atMs = 0, durationMs } = fault;
    const phaseMs = phases.find(({ name }) => name === fault.phase)?.durationMs ?? 0;
    return { ...fault, atMs, durationMs: durationMs ?? Math.max(0, phaseMs - atMs) };
  });
  return withNames(timed, phases);
}

/** What one fault alone does not show. */
export function faultMistakes(
  { faults, phases, members }: Plan,
  kinds: readonly FaultSpec[],
): readonly ValidationError[] {
  const names = faults.map(({ name }) => name);
  return faults.flatMap((planned, i) => {
    const { name, fault } = planned;
    const mistakes: ValidationError[] = [];
    if (names.indexOf(name) !== i)
      mistakes.push({ path: ["faults", i, "name"], message: `"${name}" names an earlier fault` });
    const misplaced = misplacedIn(phases, planned);
    if (misplaced !== null) mistakes.push({ path: ["faults", i, misplaced.setting], message: misplaced.message });
    const unknown = momentMistake(planned, faults);
    if (unknown !== null) mistakes.push({ path: ["faults", i, "after"], message: unknown });
    const fewest = kinds.find((kind) => kind.name === fault.kind)?.minMembers?.(fault) ?? 1;
    if (members < fewest)
      mistakes.push({ path: ["members"], message: `the fault ${name} needs at least ${fewest} members` });
    return mistakes;
  });
}

function momentMistake({ name, phase, after }: PlannedFault, faults: readonly PlannedFault[]): string | null {
  if (after === undefined || FAULT_TRIGGERS.includes(after)) return null;
  const earlier = faults.find((fault) => fault.name === after);
  const names = faults.map((each) => each.name);
  if (earlier === undefined)
    return `neither \`${LEADER_CHANGE}\`, \`${SNAPSHOT}\` nor a fault's name; there are ${names.join(", ")}${suggestion(after, [...FAULT_TRIGGERS, ...names])}`;
  if (earlier.phase !== phase) return `${after} belongs to another phase`;
  const waits = new Set([name]);
  for (let next: PlannedFault | undefined = earlier; next !== undefined; ) {
    if (waits.has(next.name)) return `${next.name} would wait for itself`;
    waits.add(next.name);
    const { after: before }: PlannedFault = next;
    next = faults.find((fault) => fault.name === before);
  }
  return null;
}

function misplacedIn(
  phases: readonly Phase[],
  { phase: name, atMs, durationMs, after }: PlannedFault,
): { readonly setting: "phase" | "at" | "duration"; readonly message: string } | null {
  const phase = phases.find((candidate) => candidate.name === name);
  const names = phases.map((each) => each.name);
  if (phase === undefined)
    return { setting: "phase", message: `no phase is named "${name}" (${names.join(", ")})${suggestion(name, names)}` };
  const phaseMs = phase.durationMs;
  if (atMs >= phaseMs) return { setting: "at", message: `the fault begins when its phase is over (${phaseMs} ms)` };
  if (atMs + durationMs > phaseMs)
    return { setting: "duration", message: `the fault ends after its phase (${phaseMs} ms)` };
  // One figure for a time that was half of this and half of that says nothing about either.
  if ((durationMs < phaseMs || after !== undefined) && (phase.loop.kind !== "open" || !phase.measured))
    return {
      setting: "phase",
      message:
        "a fault for a part of a phase belongs into a measured open loop; without `at` and `duration` it fits every phase",
    };
  return null;
}
