/**
 * Placeholders for the types of a plan as users write it. The real ones follow from the plan's schema, which exists
 * only once src is compiled, so the build then replaces this file's declarations in dist (commands/schemas-main.ts).
 */

type Placeholder = Readonly<Record<string, unknown>>;

export type FaultInput = Placeholder;
export type PlanInput = Placeholder;
export type TopologyInput = Placeholder;
