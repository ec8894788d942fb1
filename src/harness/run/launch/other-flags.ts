/** Asks the builds that faults switch members to whether they accept the members' flags, before anything starts. */
import { REFUSED_FLAG_ADVICE } from "../../model/doubts.ts";
import { EnvironmentError } from "../../model/exit.ts";
import { formatFlags } from "../../targets/command-line.ts";
import { refusedFlag } from "../../targets/crash-signature.ts";
import type { MemberSettings, Program } from "../../targets/target.ts";
import type { RuntimeOptions } from "./model.ts";

/** The build only parses these, so nothing is created or bound. */
const URL = "http://127.0.0.1:0";
const ANY_MEMBER = {
  name: "member",
  token: "flags",
  dataDir: "/dev/null",
  listenPeerUrl: URL,
  listenClientUrl: URL,
  advertiseClientUrl: URL,
  initialCluster: new Map([["member", URL]]),
  initialClusterState: "new",
  peerRoutes: [],
} as const satisfies Partial<MemberSettings>;

/**
 * Rejects with `EnvironmentError`, as a launch does, if one of `others` refuses a flag. `errorsOf` runs a build with
 * further arguments, and resolves with its output if it fails. Any other failure is left to the members' restarts.
 */
export async function requireFlagsAccepted(
  others: ReadonlyMap<string, Program>,
  { flags = {}, logLevel = "info", signal }: RuntimeOptions,
  errorsOf: (build: Program, args: readonly string[]) => Promise<string>,
): Promise<void> {
  for (const build of others.values()) {
    if (build.parsesFlagsForVersion !== true) continue;
    const args = build.flags({ ...ANY_MEMBER, logLevel, extraFlags: formatFlags(build, flags) });
    const refused = refusedFlag(await errorsOf(build, ["--version", ...args]));
    signal.throwIfAborted();
    if (refused !== null)
      throw new EnvironmentError(`the members would not start with ${build.label}: ${refused}`, {
        advice: REFUSED_FLAG_ADVICE,
      });
  }
}
