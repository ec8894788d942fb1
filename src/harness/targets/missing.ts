/** Tells beforehand that this machine lacks a target. It builds nothing, and runs no program that a file names. */
import { isExternal, isFileTarget, type Runtime, type Target } from "../model/plan.ts";
import { whyRolesMissing } from "./file/programs.ts";
import { describeTarget } from "./resolve.ts";
import type { ResolveContext, TargetKind } from "./target.ts";

/** The reason and its remedy in one line. Null if the target is there, or only a build or a pull can tell. */
export async function whyTargetMissing(
  { target, runtime }: { readonly target: Target; readonly runtime: Runtime },
  kinds: readonly TargetKind<Target>[],
  environment: NodeJS.ProcessEnv,
): Promise<string | null> {
  if (isExternal(target) || runtime === "kubernetes") return null;
  const context: ResolveContext = { environment, log: () => undefined, signal: new AbortController().signal };
  if (isFileTarget(target)) return runtime === "process" ? await whyRolesMissing(target, context) : null;
  if (runtime !== "process" && describeTarget(target, kinds).hasLocalImage !== true) return null;
  return (await kinds.find(({ name }) => name === target.kind)?.whyMissing?.(target, context)) ?? null;
}
