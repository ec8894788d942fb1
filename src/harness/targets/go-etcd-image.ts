/** Images of Go etcd: the official ones of its releases, and the target `etcd@image:REF`, which has their layout. */

import { posix } from "node:path";
import { assert } from "../../base/assert.ts";
import type { ImageSource } from "../model/plan.ts";
import { buildHash } from "./build-hash.ts";
import { NoRestoreProgram } from "./go-etcd-restore.ts";
import { type GoEtcdVersion, parseVersion, restoreToolName, showsEtcdTs } from "./go-etcd-version.ts";
import { formatImage } from "./image-spec.ts";
import { pinned } from "./source/pinned.ts";
import {
  type ContainerImage,
  type EngineImage,
  type ImageBuilder,
  type ImageReader,
  type RestoreTool,
  TargetError,
} from "./target.ts";

const REPOSITORY = "gcr.io/etcd-development/etcd";
/** The server's path in the official images. */
export const OFFICIAL_PROGRAM = "/usr/local/bin/etcd";
/** Names another repository, such as a mirror. */
export const MIRROR_VARIABLE = "FAULTLINE_ETCD_IMAGE";

/** The image of a release. */
export function officialImage(version: string, environment: NodeJS.ProcessEnv): string {
  return `${environment[MIRROR_VARIABLE] || REPOSITORY}:v${version}`;
}

/** The display name of a release that runs from `officialImage`. faultline cannot know what a mirror holds. */
export function officialLabel(version: string, environment: NodeJS.ProcessEnv): string {
  const image = officialImage(version, environment);
  return `etcd ${version} (${image === officialImage(version, {}) ? "official image" : `image ${image}`})`;
}

/** The path of a release's restore tool in an image with the official layout. */
export function officialRestoreProgram(version: string): string {
  return posix.join(posix.dirname(OFFICIAL_PROGRAM), restoreToolName(version));
}

interface EtcdImage extends GoEtcdVersion {
  readonly image: EngineImage;
}

/**
 * Finds or pulls the image, and runs its server with `--version`. It stays the same for all runs of a command, even if
 * its tag moves. Rejects with `EnvironmentError`, or with the signal's reason.
 */
export function findEtcdImage(source: ImageSource, reader: ImageReader): Promise<EtcdImage> {
  return pinned(formatImage("etcd", source), async () => {
    const { reference } = source;
    const image = await reader(reference);
    const output = await image.outputOf([OFFICIAL_PROGRAM, "--version"]);
    // The default image of etcd-ts has its server only under its own name.
    if (showsEtcdTs(output ?? (await image.outputOf(["etcd-ts", "--version"])) ?? ""))
      throw new TargetError(`${reference} holds etcd-ts, not Go etcd: name it as ${formatImage("ts", source)}`);
    if (output === null)
      throw new TargetError(`${reference} has no ${OFFICIAL_PROGRAM}: it needs the layout of etcd's official images`);
    const version = parseVersion(output);
    if (version === null) throw new TargetError(`${OFFICIAL_PROGRAM} in ${reference} does not report an etcd version`);
    return { ...version, image };
  });
}

/** What the members of an image target run. `suffix` is the target's. Rejects as `findEtcdImage` does. */
export async function memberImageOf(
  source: ImageSource,
  suffix: string,
  { fromEngine }: ImageBuilder,
): Promise<ContainerImage> {
  assert(fromEngine !== undefined, "an image target is refused without a Docker engine");
  const { version, compiler, commit = null, image } = await findEtcdImage(source, fromEngine);
  return {
    image: await image.asMember(version, [OFFICIAL_PROGRAM]),
    label: `etcd ${version}${suffix} (image ${source.reference}, ${compiler})`,
    identity: { version, commit, dirty: false, hash: buildHash("image", image.content) },
  };
}

/** The image's own tool is under test too, so no other may stand in for it. Rejects as `findEtcdImage` does. */
export async function restoreToolIn(source: ImageSource, builder: ImageBuilder | undefined): Promise<RestoreTool> {
  assert(builder?.fromEngine !== undefined, "an image target is refused without a Docker engine");
  const { version, image } = await findEtcdImage(source, builder.fromEngine);
  const program = officialRestoreProgram(version);
  if ((await image.outputOf([program, "version"])) === null)
    throw new NoRestoreProgram(`restoring a backup needs ${program}, which ${source.reference} lacks`);
  return { image: await image.asMember(version, [OFFICIAL_PROGRAM]), command: [program] };
}
