/** The suite's reference build, which runs first and last to measure the host. */
import { type BuildIdentity, downloadOriginOf } from "../model/build.ts";
import { withoutOfficial } from "../model/plan.ts";
import { withoutDownloads } from "../targets/official/mirror.ts";
import type { Part } from "./entry.ts";

interface PlacedTarget {
  readonly part: Part;
  readonly target: string;
}

export function isReference(part: Part): boolean {
  return part === "before" || part === "after";
}

/**
 * Whether a target must not fall back to a download. The suite can do without its reference, and another binary in its
 * place would look like a change in the host's speed.
 */
export function forbidsDownload({ part, target }: PlacedTarget): boolean {
  return isReference(part) && withoutOfficial(target) === target;
}

/** A downloaded reference is a probe of its own, or the change of its compiler would pass for a change of the host. */
export function referenceProbeName(build: BuildIdentity | null | undefined): string {
  const origin = downloadOriginOf(build ?? {});
  return origin === null ? "reference" : `${origin} reference`;
}

/** The variables with which the target of a part of the suite is found. */
export function environmentFor(placed: PlacedTarget, environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return forbidsDownload(placed) ? withoutDownloads(environment) : environment;
}
