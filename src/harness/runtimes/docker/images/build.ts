/** Inspects, pulls and builds images through the engine's API, and prunes old ones. */

import { createHash } from "node:crypto";
import { stripVTControlCharacters } from "node:util";
import { withTimeout } from "../../../../base/with-timeout.ts";
import { credentialsFor } from "../engine/credentials.ts";
import { BuildOutput } from "./build-output.ts";
import { ImageError, type ImageOptions } from "./model.ts";
import { packTar, type TarFile } from "./tar.ts";

/** Every image that faultline builds is labelled with its kind, so that older ones can be pruned. */
const KIND_LABEL = "faultline.image";
const VERSION_LABEL = "faultline.version";
/** The label that docker/Dockerfile sets on its package-installation stage, whose image remains as a build cache. */
const STAGE_LABEL = "faultline.stage";
/** The number of images kept for each kind, so that switching branches or versions does not force a rebuild. */
const IMAGES_KEPT = 4;
const INSPECT_TIMEOUT_MS = 30_000;
const BUILD_TIMEOUT_MS = 10 * 60_000;
/** A pull is abandoned after this long without progress. */
const PULL_IDLE_TIMEOUT_MS = 15_000;

/**
 * The images that this process has asked for, which it does not prune. A bisection returns to its first build after
 * many others, and an image from the build cache keeps its old creation time.
 */
const requested = new Set<string>();

export interface InspectedImage {
  readonly id: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The digests of its layers, and its variables. Unlike `id`, they depend neither on labels nor on the engine. */
  readonly content: readonly string[];
  readonly entrypoint: readonly string[];
  readonly defaultCommand: readonly string[];
}

/** Resolves with null if the engine does not have the image. */
export async function inspectImage(
  reference: string,
  { dockerode, signal }: ImageOptions,
): Promise<InspectedImage | null> {
  try {
    const abortSignal = withTimeout(signal, INSPECT_TIMEOUT_MS);
    // dockerode's types omit `abortSignal` for this call.
    const limits: object = { abortSignal };
    const found = await dockerode.getImage(reference).inspect(limits);
    const { Labels, Env, Entrypoint, Cmd } = found.Config;
    return {
      id: found.Id,
      labels: Labels ?? {},
      content: [...(found.RootFS?.Layers ?? [found.Id]), ...(Env ?? [])],
      entrypoint: [Entrypoint ?? []].flat(),
      defaultCommand: Cmd ?? [],
    };
  } catch (error) {
    signal.throwIfAborted();
    if ((error as { readonly statusCode?: number }).statusCode === 404) return null;
    throw new ImageError(`cannot inspect ${reference}: ${(error as Error).message}`);
  }
}

/** Pulls an image with any stored credentials. Resolves with null on success, and otherwise with the reason. */
export async function pullImage(reference: string, options: ImageOptions): Promise<string | null> {
  const { dockerode, environment, log, signal } = options;
  const authconfig = await credentialsFor(reference, environment).catch((error: Error) => {
    log(`${reference} is pulled without credentials: ${error.message}`);
    return null;
  });
  const idle = new AbortController();
  let timer = setTimeout(() => idle.abort(), PULL_IDLE_TIMEOUT_MS);
  try {
    log(`pulling ${reference}`);
    const abortSignal = AbortSignal.any([signal, idle.signal]);
    const stream = await dockerode.pull(reference, { abortSignal, ...(authconfig === null ? {} : { authconfig }) });
    const failure = await readProgress(stream, abortSignal, () => {
      clearTimeout(timer);
      timer = setTimeout(() => idle.abort(), PULL_IDLE_TIMEOUT_MS);
    });
    return failure;
  } catch (error) {
    signal.throwIfAborted();
    return idle.signal.aborted ? "the registry does not respond" : firstErrorLine(error);
  } finally {
    clearTimeout(timer);
  }
}

interface Recipe {
  /** Part of the image's name: the kind "etcd-ts" gives faultline-etcd-ts:HASH. */
  readonly kind: string;
  readonly version: string;
  readonly files: readonly TarFile[];
  readonly dockerfile: string;
  /** The Dockerfile stage to build. Null builds the last one. */
  readonly target: string | null;
  readonly base: { readonly reference: string; readonly id: string };
}

/** Whether `buildImage` chose this reference. */
export function isContentTag(reference: string): boolean {
  return /^faultline-[\w-]+:[0-9a-f]{16}$/.test(reference);
}

/** Builds the image unless the engine has it. Its tag is a hash of all inputs. Rejects with `ImageError`. */
export async function buildImage(recipe: Recipe, options: ImageOptions): Promise<string> {
  const { kind, version, files, dockerfile, target, base } = recipe;
  const { dockerode, log, signal } = options;
  const context = await packTar(files);
  const hash = createHash("sha256")
    .update(context)
    .update(JSON.stringify([kind, version, dockerfile, target, base.id]));
  const reference = `faultline-${kind}:${hash.digest("hex").slice(0, 16)}`;
  requested.add(reference);
  if ((await inspectImage(reference, options)) !== null) return reference;
  log(`building the image ${reference}`);
  const abortSignal = withTimeout(signal, BUILD_TIMEOUT_MS);
  const output = new BuildOutput();
  let failure: string | null;
  try {
    const stream = await dockerode.buildImage(context as unknown as NodeJS.ReadableStream, {
      t: reference,
      dockerfile,
      ...(target === null ? {} : { target }),
      buildargs: { BASE: base.reference },
      labels: { [KIND_LABEL]: kind, [VERSION_LABEL]: version },
      version: "1",
      rm: true,
      forcerm: true,
      abortSignal,
    });
    failure = await readProgress(stream, abortSignal, (text) => output.add(text));
  } catch (error) {
    signal.throwIfAborted();
    failure = abortSignal.aborted ? `timed out after ${BUILD_TIMEOUT_MS / 60_000} minutes` : firstErrorLine(error);
  }
  if (failure !== null)
    throw new ImageError(`cannot build ${reference}: ${[failure, output.cause()].filter(Boolean).join("; ")}`);
  await removeOlder({ label: [`${KIND_LABEL}=${kind}`] }, IMAGES_KEPT, options);
  await removeOlder({ label: [STAGE_LABEL], dangling: ["true"] }, 1, options);
  return reference;
}

/** The newest image of this kind and version that faultline built, or null if there is none. */
export async function builtImage(
  kind: string,
  version: string,
  { dockerode, signal }: ImageOptions,
): Promise<string | null> {
  const filters = { label: [`${KIND_LABEL}=${kind}`, `${VERSION_LABEL}=${version}`] };
  const abortSignal = withTimeout(signal, INSPECT_TIMEOUT_MS);
  const found = await dockerode.listImages({ filters, abortSignal });
  return found.sort((a, b) => b.Created - a.Created)[0]?.RepoTags?.[0] ?? null;
}

/** Removes all but the newest `kept` images. The engine refuses to remove those in use. */
async function removeOlder(
  filters: Record<string, string[]>,
  kept: number,
  { dockerode, signal }: ImageOptions,
): Promise<void> {
  const abortSignal = withTimeout(signal, INSPECT_TIMEOUT_MS);
  const found = await dockerode.listImages({ filters, abortSignal });
  for (const { Id, RepoTags } of found.sort((a, b) => b.Created - a.Created).slice(kept)) {
    // Podman puts a registry's name before each tag.
    if (RepoTags?.some((tag) => requested.has(tag.slice(tag.lastIndexOf("/") + 1)))) continue;
    await dockerode
      .getImage(Id)
      .remove({ abortSignal })
      .catch(() => undefined);
  }
}

/**
 * Reads a pull's or a build's progress stream, one JSON object per line, to its end. Resolves with its error, or null.
 */
async function readProgress(
  stream: NodeJS.ReadableStream,
  abortSignal: AbortSignal,
  onProgress: (text: string) => void,
): Promise<string | null> {
  let rest = "";
  let failure: string | null = null;
  stream.setEncoding("utf8");
  // Destroy the stream on abort, or its connection stays open and the build continues.
  const end = (): void => (stream as NodeJS.ReadableStream & { destroy(error?: Error): void }).destroy();
  abortSignal.addEventListener("abort", end, { once: true });
  try {
    for await (const part of stream) {
      const lines = (rest + (part as string)).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) {
        if (line.trim() === "") continue;
        const { stream: text = "", error } = JSON.parse(line) as { readonly stream?: string; readonly error?: string };
        if (error !== undefined)
          failure = stripVTControlCharacters(error)
            .trim()
            .replace(/\s*\n\s*/g, " ");
        onProgress(text);
      }
    }
  } finally {
    abortSignal.removeEventListener("abort", end);
  }
  abortSignal.throwIfAborted();
  return failure;
}

function firstErrorLine(error: unknown): string {
  const { json, message } = error as Error & { readonly json?: { readonly message?: string } };
  return (json?.message ?? message).trim().split("\n")[0] as string;
}
