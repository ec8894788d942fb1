/** Images of Go etcd: the official ones of its releases, and the target `etcd@image:REF`, which has their layout. */

import { posix } from "node:path";
import { assert } from "../../base/assert.ts";
import type { ImageSource } from "../model/plan.ts";
import { buildHash } from "./build-hash.ts";
import { NoRestoreProgram } from "./go-etcd-restore.ts";
import { type GoEtcdVersion, parseVersion, restoreToolName } from "./go-etcd-version.ts";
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

const PREFIX = "etcd@image:";
/** A reference becomes part of the path of a request to the engine, so it has only Docker's characters. */
const REFERENCE = /^(?!.*\.\.)[a-zA-Z0-9][\w.:/@-]{0,500}$/;

export const IMAGE_NEEDS_DOCKER = "an image runs only in containers: add --runtime docker";

/** The image of a release. FAULTLINE_ETCD_IMAGE names another repository, such as a mirror. */
export function officialImage(version: string, environment: NodeJS.ProcessEnv): string {
  return `${environment["FAULTLINE_ETCD_IMAGE"] || REPOSITORY}:v${version}`;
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

/** Whether `text` names an image, whether or not the rest of it is valid. */
export function isImageTarget(text: string): boolean {
  return text.startsWith(PREFIX);
}

/** Parses an image target without its suffixes. Returns null if it is invalid, or another form of target. */
export function parseImage(text: string): ImageSource | null {
  const reference = text.slice(PREFIX.length);
  return isImageTarget(text) && REFERENCE.test(reference) ? { kind: "image", reference } : null;
}

/** Explains why `parseImage` rejected `text`. Returns null if it is another form of target. */
export function whyNotImage(text: string): string | null {
  return isImageTarget(text) ? `${JSON.stringify(text)} must name an image, as in ${PREFIX}NAME:TAG` : null;
}

export function formatImage({ reference }: ImageSource): string {
  return `${PREFIX}${reference}`;
}

interface EtcdImage extends GoEtcdVersion {
  readonly image: EngineImage;
}

/**
 * Finds or pulls the image, and runs its server with `--version`. It stays the same for all runs of a command, even if
 * its tag moves. Rejects with `EnvironmentError`, or with the signal's reason.
 */
export function findEtcdImage(source: ImageSource, reader: ImageReader): Promise<EtcdImage> {
  return pinned(formatImage(source), async () => {
    const { reference } = source;
    const image = await reader(reference);
    const output = await image.outputOf([OFFICIAL_PROGRAM, "--version"]);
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
    image: await image.asMember(version),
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
  return { image: await image.asMember(version), command: [program] };
}
