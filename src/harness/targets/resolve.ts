/** Turns a plan's target into the value that the harness works with, and fills in the defaults. */

import { assert } from "../../base/assert.ts";
import type { BuildIdentity } from "../model/build.ts";
import { throwOfPreviousBuild } from "../model/exit.ts";
import type { LaunchedTarget, Target } from "../model/plan.ts";
import { formatTarget } from "../plan/target.ts";
import { buildHash, commandChecksums } from "./build-hash.ts";
import { goEtcdFlags } from "./command-line.ts";
import { crashSignature } from "./crash-signature.ts";
import type { BuildName, MemberStatus, Program, ResolveContext, ServerBuild, TargetKind } from "./target.ts";

type Kinds = readonly TargetKind<Target>[];

const UNKNOWN_BUILD: BuildIdentity = { version: "unknown", commit: null, dirty: false };

/** Describes the target without finding or building anything. Without `identity`, its version may be unknown. */
export function describeTarget(target: LaunchedTarget, kinds: Kinds, identity?: BuildIdentity): ServerBuild {
  return {
    dataFormat: target.kind,
    capabilities: [],
    knownIssues: [],
    peerDialing: "socks5",
    flags: goEtcdFlags,
    isReady: agreeOnLeader,
    crashSignature,
    ...kindOf(target, kinds).describe?.(target, identity),
    traits: target.traits,
  };
}

/** Describes the target once its executable or image has been found. */
export function describeFound(
  target: LaunchedTarget,
  kinds: Kinds,
  found: Partial<BuildName>,
): ServerBuild & BuildName {
  const { label = formatTarget(target, kinds), identity = UNKNOWN_BUILD } = found;
  return { ...describeTarget(target, kinds, found.identity), label, identity };
}

/** Finds or builds the target's executable. Rejects with `TargetError`, or with the signal's reason. */
export async function findProgram(target: LaunchedTarget, kinds: Kinds, context: ResolveContext): Promise<Program> {
  const found = await kindOf(target, kinds).resolve(target, context);
  const scope = context.diskHooks === true ? "files-with-hooks" : "files";
  const hash = found.identity?.hash ?? buildHash(scope, commandChecksums(found.command, context.environment));
  const build = withHash(describeFound(target, kinds, found), hash);
  const options = context.profile ? (build.profilerOptions ?? []) : [];
  const restoreTool = context.restoresBackup === true && (await build.findRestoreTool?.(context));
  return { ...build, ...(restoreTool && { restoreTool }), command: found.command.toSpliced(1, 0, ...options) };
}

/** Sets the hash of a build's identity. */
export function withHash<Build extends BuildName>(build: Build, hash: string): Build {
  return { ...build, identity: { ...build.identity, hash } };
}

/** Finds a cluster's initial target and the others, one at a time, because each may start a long build. */
export async function findServers<Server>(
  wanted: { readonly target: LaunchedTarget; readonly others?: ReadonlyMap<string, LaunchedTarget> },
  find: (target: LaunchedTarget) => Promise<Server>,
): Promise<{ readonly target: Server; readonly others: ReadonlyMap<string, Server> }> {
  const finding = find(wanted.target);
  // A cluster that switches to other builds starts with the previous one.
  const target = await ((wanted.others?.size ?? 0) > 0 ? finding.catch(throwOfPreviousBuild) : finding);
  const others = new Map<string, Server>();
  for (const [name, other] of wanted.others ?? []) others.set(name, await find(other));
  return { target, others };
}

function kindOf(target: LaunchedTarget, kinds: Kinds): TargetKind<Target> {
  const kind = kinds.find(({ name }) => name === target.kind);
  assert(kind !== undefined, "a plan is run with the registry that it was parsed with", { target: target.kind });
  return kind;
}

function agreeOnLeader(statuses: readonly (MemberStatus | null)[]): boolean {
  const first = statuses[0];
  if (first === undefined || first === null || first.leaderId === 0n) return false;
  return statuses.every((status) => status?.leaderId === first.leaderId && status.term === first.term);
}
