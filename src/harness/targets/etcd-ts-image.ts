/** The target `ts@image:REF`: a container image of etcd-ts that the user has built. */

import { assert } from "../../base/assert.ts";
import { EnvironmentError } from "../model/exit.ts";
import type { ImageSource } from "../model/plan.ts";
import { buildHash } from "./build-hash.ts";
import { OFFICIAL_PROGRAM } from "./go-etcd-image.ts";
import { NoRestoreProgram } from "./go-etcd-restore.ts";
import { parseVersion, showsEtcdTs } from "./go-etcd-version.ts";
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

const RESTORE_PROGRAM = "etcdctl-ts";
/** Each attempt to find the server starts a container. */
const COMMAND_WORDS_MAX = 6;

interface EtcdTsImage {
  readonly image: EngineImage;
  /** What starts the server. A member's flags follow it. */
  readonly command: readonly string[];
  readonly version: string;
}

/**
 * Finds or pulls the image, and the command that starts its server. It stays the same for all runs of a command, even
 * if its tag moves. Rejects with `EnvironmentError`, or with the signal's reason.
 */
export function findEtcdTsImage(source: ImageSource, reader: ImageReader): Promise<EtcdTsImage> {
  return pinned(formatImage("ts", source), async () => {
    const { reference } = source;
    const image = await reader(reference);
    let failure: EnvironmentError | null = null;
    for (const command of serverCommandsOf(image)) {
      const output = await image.outputOf([...command, "--version"]).catch((error: unknown) => {
        if (!(error instanceof EnvironmentError)) throw error;
        failure = error;
        return null;
      });
      const version = output === null ? undefined : parseVersion(output)?.version;
      if (output === null || version === undefined) continue;
      if (showsEtcdTs(output)) return { image, command, version };
      throw new TargetError(`${reference} holds Go etcd, not etcd-ts: name it as ${formatImage("etcd", source)}`);
    }
    throw (
      failure ??
      new TargetError(
        `${reference} does not start etcd-ts: its entry point, its command or ${OFFICIAL_PROGRAM} must pass its arguments to the server`,
      )
    );
  });
}

/**
 * The commands that may start the server, shortest first, so that the flags at the end of the image's own command are
 * left out. What the image starts by default comes first, because that is what its users run. No other path is tried:
 * an image may hold an intact server beside the broken one that it starts.
 */
function serverCommandsOf({ entrypoint, defaultCommand }: EngineImage): readonly (readonly string[])[] {
  const longer = defaultCommand
    .slice(0, COMMAND_WORDS_MAX)
    .flatMap((word, i) => (word.startsWith("-") ? [] : [[...entrypoint, ...defaultCommand.slice(0, i + 1)]]));
  // Docker's shell form ignores further arguments, so it would start a server instead of printing the version.
  const isShellForm = (words: readonly string[]): boolean => words[0] === "/bin/sh" && words[1] === "-c";
  const own = isShellForm(entrypoint) ? [] : [entrypoint, ...(isShellForm(defaultCommand) ? [] : longer)];
  return [...own.filter((command) => command.length > 0), [OFFICIAL_PROGRAM]];
}

/** What the members of an image target run. Rejects as `findEtcdTsImage` does. */
export async function etcdTsMemberImage(source: ImageSource, { fromEngine }: ImageBuilder): Promise<ContainerImage> {
  assert(fromEngine !== undefined, "an image target is refused without a Docker engine");
  const { image, command, version } = await findEtcdTsImage(source, fromEngine);
  // Two images with the same layers are different builds if they start different servers.
  const hash = buildHash("image", [...image.content, ...command]);
  return {
    image: await image.asMember(version, command),
    label: `etcd-ts (image ${source.reference})`,
    identity: { version, commit: null, dirty: false, hash },
  };
}

/** The image's own tool is under test too, so no other may stand in for it. Rejects as `findEtcdTsImage` does. */
export async function etcdTsRestoreTool(source: ImageSource, builder: ImageBuilder | undefined): Promise<RestoreTool> {
  assert(builder?.fromEngine !== undefined, "an image target is refused without a Docker engine");
  const { image, command, version } = await findEtcdTsImage(source, builder.fromEngine);
  if ((await image.outputOf([RESTORE_PROGRAM, "version"])) === null)
    throw new NoRestoreProgram(`restoring a backup needs ${RESTORE_PROGRAM}, which ${source.reference} lacks`);
  return { image: await image.asMember(version, command), command: [RESTORE_PROGRAM] };
}
