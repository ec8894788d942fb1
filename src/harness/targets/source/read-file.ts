/** Reads one file of a target's sources, without building them. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "../../host/exec.ts";
import type { GitSource } from "../../model/plan.ts";
import type { ResolveContext } from "../target.ts";
import { resolveUserPath } from "../user-path.ts";

const GIT_TIMEOUT_MS = 20_000;

/** Empty if it cannot be read: the build reports what is wrong with the sources. */
export async function readSourceFile(
  { repository, revision }: Pick<GitSource, "repository" | "revision">,
  file: string,
  context: ResolveContext,
): Promise<string> {
  const folder = resolveUserPath(repository, context.environment);
  if (revision === undefined) return await readFile(join(folder, file), "utf8").catch(() => "");
  const command = ["git", "-C", folder, "cat-file", "blob", "--", `${revision}:${file}`];
  return (await runCommand(command, { ...context, timeoutMs: GIT_TIMEOUT_MS }).catch(() => null)) ?? "";
}
