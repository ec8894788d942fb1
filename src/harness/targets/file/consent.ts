/**
 * A target file runs commands, a source target builds and runs code, and an image is pulled and run. So one that only a
 * plan or a suite names needs the user's consent, as a plugin does.
 */
import { isAbsolute, join, resolve } from "node:path";
import { pathArgument, shellWord } from "../../../base/shell-word.ts";
import { PlanError } from "../../plan/error.ts";
import { isImageTarget } from "../image-spec.ts";
import { isSourceTarget } from "../source/spec.ts";
import { isTargetPath } from "./kind.ts";

/** A target that a plan or a suite in `folder` names, as it must be written in the working directory. */
export function locatedTarget(text: string, folder: string): string {
  if (!isTargetPath(text) || isAbsolute(text)) return text;
  const path = pathArgument(join(folder, text));
  // Without a leading folder, a path such as "etcd=1.yaml" would be read as another kind of target.
  return isTargetPath(path) ? path : `./${path}`;
}

/** Like `locatedTarget`, for a target that a run stores as text, and that its repeat must find from any directory. */
export function absoluteTarget(text: string, folder: string): string {
  return isTargetPath(text) ? resolve(folder, text) : text;
}

/** Throws `PlanError` if `text` is a target that needs consent. `source` names it, and `flags` would allow it. */
export function refuseUntrusted(text: string, source: string, flags = `--target ${shellWord(text)} or --trust`): void {
  if (isSourceTarget(text))
    throw new PlanError(
      `${source} names the source target ${text}, whose code is built and run with your permissions; to allow it, add ${flags}`,
    );
  if (isImageTarget(text))
    throw new PlanError(
      `${source} names the image ${text}, which is pulled and run in your Docker engine; to allow it, add ${flags}`,
    );
  if (!isTargetPath(text)) return;
  throw new PlanError(
    `${source} names the target file ${text}, whose commands run with your permissions; to allow it, add ${flags}`,
  );
}
