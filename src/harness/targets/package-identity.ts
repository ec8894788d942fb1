/** The version and commit of a faultline package: a checkout, or one installed from a tarball or a git URL. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { CommandFailure, type CommandOptions, runCommand } from "../host/exec.ts";
import type { BuildIdentity } from "../model/build.ts";

const GIT_TIMEOUT_MS = 20_000;
const DESCRIBED = /^([0-9a-f]{7,64})(-dirty)?$/;

/**
 * The file that holds the commit. `npm run build` writes it and it is packed with the code, because an installed
 * package has no git repository.
 */
export const STAMP_FILE: string = join("dist", "src", "commit.txt");

type GitOptions = Pick<CommandOptions, "environment" | "signal">;

/**
 * The version and commit of the package in `root`, which must hold a valid package.json. The commit is null if neither
 * git nor `STAMP_FILE` names it.
 */
export async function packageIdentity(root: string, options: GitOptions): Promise<BuildIdentity> {
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { readonly version?: unknown };
  const stamp = join(root, STAMP_FILE);
  const described = (await describeCheckout(root, options)) ?? (existsSync(stamp) ? readFileSync(stamp, "utf8") : "");
  const [, commit = null, dirty] = DESCRIBED.exec(described.trim()) ?? [];
  return { version: String(version), commit, dirty: dirty !== undefined };
}

/** HEAD's full hash, with "-dirty" if a tracked file differs from it. Null if `root` is no checkout or git fails. */
export async function describeCheckout(root: string, options: GitOptions): Promise<string | null> {
  // Without this test, git would describe the project in whose node_modules the package lies.
  if (!existsSync(join(root, ".git"))) return null;
  const command = ["git", "-C", root, "describe", "--always", "--dirty", "--abbrev=64", "--exclude", "*"];
  try {
    return (await runCommand(command, { ...options, timeoutMs: GIT_TIMEOUT_MS }))?.trim() ?? null;
  } catch (error) {
    if (error instanceof CommandFailure) return null;
    throw error;
  }
}
