/** Looks into the image of a target before any run needs it. The user must have consented to that target. */

import { EnvironmentError } from "../../model/exit.ts";
import { isExternal, type Plan } from "../../model/plan.ts";
import type { Registry } from "../../registry.ts";
import { whyTargetMissing } from "../../targets/missing.ts";
import { describeTarget } from "../../targets/resolve.ts";
import type { ImageReader } from "../../targets/target.ts";

/** Reads images in the engine that the Docker CLI would use. */
export function engineImages(environment: NodeJS.ProcessEnv): ImageReader {
  return async (reference) => {
    // Imported lazily, because most commands need none of the code for containers.
    const { imageReader } = await import("./containers.ts");
    return await imageReader({ environment, log: () => undefined, signal: new AbortController().signal })(reference);
  };
}

/**
 * Like `whyTargetMissing`, but also pulls and examines an image. It is for a command that is about to run: a previous
 * build may never have to start, and a mistyped tag would then go unnoticed.
 */
export async function whyTargetUnavailable(
  plan: Pick<Plan, "target" | "runtime">,
  kinds: Registry["targets"],
  environment: NodeJS.ProcessEnv,
): Promise<string | null> {
  const { requireGivenImage } = isExternal(plan.target) ? {} : describeTarget(plan.target, kinds);
  if (requireGivenImage === undefined || plan.runtime !== "docker")
    return await whyTargetMissing(plan, kinds, environment);
  try {
    await requireGivenImage(engineImages(environment));
    return null;
  } catch (error) {
    if (error instanceof EnvironmentError) return error.message;
    throw error;
  }
}
