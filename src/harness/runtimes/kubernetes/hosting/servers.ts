/** Finds the images and commands of a plan's targets, on the user's machine, and refuses what pods cannot run. */

import { MEMBER_NODE_OPTIONS, nodeCommand } from "../../../../base/node-options.ts";
import type { ClusterBuilds } from "../../../cluster/cluster.ts";
import { type DiskFaultType, whyUnsupported } from "../../../cluster/disk-faults.ts";
import { NEWEST_ETCD } from "../../../model/newest-etcd.ts";
import { isFileTarget, type LaunchedTarget, type ProxyChoice, type Target } from "../../../model/plan.ts";
import { formatTarget } from "../../../plan/target.ts";
import { buildHash } from "../../../targets/build-hash.ts";
import { uses } from "../../../targets/file/parse.ts";
import { type FoundRole, findRoles } from "../../../targets/file/programs.ts";
import { OFFICIAL_PROGRAM, officialImage } from "../../../targets/go-etcd-image.ts";
import { describeFound, describeTarget, findServers } from "../../../targets/resolve.ts";
import {
  type BuildName,
  type Program,
  type ResolveContext,
  type ServerBuild,
  TargetError,
  type TargetKind,
} from "../../../targets/target.ts";
import { IMAGE_ROOT } from "../pods/spec.ts";

/** faultline's own image has the programs of docker/Dockerfile's stages too. */
const STAGE_PROGRAMS: Readonly<Record<string, string>> = { "etcd-ts": "etcd", "etcd-ts-mutant": "mutants" };

/** A server in an image. For a target file, whose roles have the images and commands, both are empty. */
interface ImageServer extends Partial<BuildName> {
  readonly image: string;
  readonly command: readonly string[];
}

/** A `FoundRole` as JSON. */
type StoredRole = Omit<FoundRole, "programs" | "values"> &
  Readonly<Record<"programs" | "values", readonly (readonly [string, string])[]>>;

/** Everything that is looked up on the user's machine. It is sent to the load pod as JSON. */
export interface FoundServers {
  readonly target: ImageServer;
  readonly others: readonly (readonly [string, ImageServer])[];
  /** Empty unless the target is a target file. */
  readonly roles: readonly StoredRole[];
}

interface WantedServers {
  readonly registry: { readonly targets: readonly TargetKind<Target>[] };
  readonly target: LaunchedTarget;
  readonly others?: ReadonlyMap<string, LaunchedTarget>;
  readonly proxy: ProxyChoice;
}

interface PodBuilds extends ClusterBuilds {
  readonly initial: Program;
  readonly others: ReadonlyMap<string, Program>;
}

/** `ownImage` is faultline's. Rejects with `TargetError`, or with the signal's reason. */
export async function findImageServers(
  wanted: WantedServers,
  ownImage: string,
  context: ResolveContext,
): Promise<FoundServers> {
  if (wanted.proxy === "toxiproxy")
    throw new TargetError("on Kubernetes only the embedded proxy is available: use --proxy embedded");
  if (isFileTarget(wanted.target)) {
    const { roles, ...name } = await findRoles(wanted.target, context, "kubernetes");
    const local = roles.find((role) => uses(role, "dir"));
    if (local !== undefined)
      throw new TargetError(`role ${local.name} uses {dir}, which pods cannot read: put those files into its image`);
    const stored = roles.map((role) => ({ ...role, programs: [...role.programs], values: [...role.values] }));
    return { target: { ...name, image: "", command: [] }, others: [], roles: stored };
  }
  const kinds = wanted.registry.targets;
  const { target, others } = await findServers(wanted, (one) => findImageServer(one, kinds, ownImage, context));
  return { target, others: [...others], roles: [] };
}

async function findImageServer(
  target: LaunchedTarget,
  kinds: readonly TargetKind<Target>[],
  ownImage: string,
  context: ResolveContext,
): Promise<ImageServer> {
  const name = formatTarget(target, kinds);
  let known: readonly string[] | undefined;
  const found = await describeTarget(target, kinds).image?.(context, {
    async fromStage(stage) {
      const folder = STAGE_PROGRAMS[stage];
      if (folder === undefined) throw new TargetError(`${name} needs the image ${stage}, which pods do not have`);
      known = nodeCommand("node", MEMBER_NODE_OPTIONS, `${IMAGE_ROOT}/dist/src/${folder}/main.js`);
      return ownImage;
    },
    async fromRelease(version) {
      known = [OFFICIAL_PROGRAM];
      return officialImage(version, context.environment);
    },
    fromBinary() {
      const advice = `use a release, such as etcd@${NEWEST_ETCD}, or a target file with an image`;
      throw new TargetError(`${name} is a program on this machine, and pods need an image: ${advice}`);
    },
  });
  if (found === undefined) throw new TargetError(`${name} has no container image: run it without --runtime kubernetes`);
  const { entrypoint = known, args = [], ...server } = found;
  if (entrypoint === undefined)
    throw new TargetError(`the image of ${name} does not say its \`entrypoint\`, which --runtime kubernetes needs`);
  return { ...server, command: [...entrypoint, ...args] };
}

export function rolesOf({ roles }: FoundServers): readonly FoundRole[] {
  return roles.map((role) => ({ ...role, programs: new Map(role.programs), values: new Map(role.values) }));
}

/** Joins what was found with the targets' descriptions. */
export function buildsOf(wanted: WantedServers, found: FoundServers): PodBuilds {
  const describe = (target: LaunchedTarget, { image, command, ...name }: ImageServer): Program => ({
    ...describeFound(target, wanted.registry.targets, name),
    reference: image,
    command,
  });
  const images = found.roles.length === 0 ? [found.target.image] : found.roles.map(({ image = "" }) => image);
  const initial = withPinnedHash(describe(wanted.target, found.target), images);
  const others = found.others.map(
    ([key, server]) => [key, describe(wanted.others?.get(key) as LaunchedTarget, server)] as const,
  );
  return { initial, others: new Map(others), whyNoDiskFault: (fault) => whyNoDiskFault(initial, fault) };
}

/** Nodes pull their own images, so neither a tag nor a file on this machine says what runs. Only a digest does. */
function withPinnedHash(program: Program, images: readonly string[]): Program {
  const { hash: _, ...identity } = program.identity;
  const digests = images.flatMap((image) => image.split("@")[1] ?? []);
  const isPinned = digests.length === images.length;
  return { ...program, identity: isPinned ? { ...identity, hash: buildHash("digest", digests) } : identity };
}

export const NO_POWER_LOSS = "a pod's volume cannot lose power: use --runtime process";

/** Returns why pods of this build cannot have the disk fault, or null if they can. */
export function whyNoDiskFault(build: ServerBuild, fault: DiskFaultType): string | null {
  if (fault === "power-loss") return NO_POWER_LOSS;
  const needsHooks = fault === "slow" || fault === "forgetful";
  if (needsHooks && !build.capabilities.includes("disk-hooks"))
    return "in pods only etcd-ts supports it: use --runtime process";
  return whyUnsupported(build, fault);
}
