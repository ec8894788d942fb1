/** Finds the images and commands of a plan's targets, on the user's machine. */

import { assert } from "../../../../base/assert.ts";
import { MEMBER_NODE_OPTIONS, nodeCommand } from "../../../../base/node-options.ts";
import type { ClusterBuilds } from "../../../cluster/cluster.ts";
import { whyNotInPods } from "../../../cluster/disk-faults.ts";
import { isFileTarget, type LaunchedTarget, type Target } from "../../../model/plan.ts";
import { formatTarget } from "../../../plan/target.ts";
import { buildHash } from "../../../targets/build-hash.ts";
import { type FoundRole, findRoles } from "../../../targets/file/programs.ts";
import { OFFICIAL_PROGRAM, officialImage } from "../../../targets/go-etcd-image.ts";
import { describeFound, describeTarget, findServers } from "../../../targets/resolve.ts";
import {
  type BuildName,
  type Program,
  type ResolveContext,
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
  if (isFileTarget(wanted.target)) {
    const { roles, ...name } = await findRoles(wanted.target, context, "kubernetes");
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
    async fromStage(stage, root) {
      const folder = root === undefined ? STAGE_PROGRAMS[stage] : undefined;
      if (folder === undefined) throw new TargetError(`${name} needs the image ${stage}, which pods do not have`);
      known = nodeCommand("node", MEMBER_NODE_OPTIONS, `${IMAGE_ROOT}/dist/src/${folder}/main.js`);
      return ownImage;
    },
    async fromRelease(version) {
      known = [OFFICIAL_PROGRAM];
      return officialImage(version, context.environment);
    },
    fromBinary() {
      throw new TargetError(`the image of ${name} is built on this machine, and pods cannot pull it`);
    },
  });
  assert(found !== undefined, "targets without an image have been refused", { target: target.kind });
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
  return { initial, others: new Map(others), whyNoDiskFault: (fault) => whyNotInPods(initial, fault) };
}

/** Nodes pull their own images, so neither a tag nor a file on this machine says what runs. Only a digest does. */
function withPinnedHash(program: Program, images: readonly string[]): Program {
  const { hash: _, ...identity } = program.identity;
  const digests = images.flatMap((image) => image.split("@")[1] ?? []);
  const isPinned = digests.length === images.length;
  return { ...program, identity: isPinned ? { ...identity, hash: buildHash("digest", digests) } : identity };
}
