/** Finds or builds the images for members and for the proxy, and the base image under them. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { assert } from "../../../../base/assert.ts";
import { CommandFailure, onPath, runCommand } from "../../../host/exec.ts";
import { faultlineVersion, PACKAGE_FOLDER } from "../../../host/package.ts";
import type { LaunchedTarget, ProxyChoice, Target } from "../../../model/plan.ts";
import { buildHash } from "../../../targets/build-hash.ts";
import { architectureOptIn } from "../../../targets/command-line.ts";
import { MIRROR_VARIABLE, OFFICIAL_PROGRAM, officialImage } from "../../../targets/go-etcd-image.ts";
import { describeFound, describeTarget, withHash } from "../../../targets/resolve.ts";
import type { EngineImage, ImageBuilder, Program, TargetKind } from "../../../targets/target.ts";
import { variable } from "../engine/config.ts";
import { buildImage, builtImage, type InspectedImage, inspectImage, isContentTag, pullImage } from "./build.ts";
import { ImageError, type ImageOptions, type ProxyImage } from "./model.ts";
import { outputInImage } from "./run-command.ts";
import type { TarFile } from "./tar.ts";

const BASE_IMAGE = "node:26-bookworm-slim";
/**
 * The fallback base image, built from this host's Node (docker/local-base). It has its own name so that other projects
 * do not build on it.
 */
const LOCAL_BASE_IMAGE = "faultline-base:local";
const TOXIPROXY_IMAGE = "ghcr.io/shopify/toxiproxy:2.13.0";
const LOAD_ADVICE = "pull it where you can and load it (docker save, docker load)";
const LOCAL_BASE_TIMEOUT_MS = 2 * 60_000;
const LDD_TIMEOUT_MS = 10_000;
const DOCKERFILE = "docker/Dockerfile";
/** The folder in the image for the etcd binary and its libraries. */
const ETCD_ROOT = "/opt/etcd";
/**
 * What the Dockerfile's steps expect, but a member can do without. A build from source has only the servers, and the
 * first releases have neither bundles nor mutants.
 */
const OPTIONAL_FILES = [
  "dist/src/bundle/cache-main.js",
  "dist/src/bundle/etcdctl.bundle.js",
  "dist/src/client/client.js",
  "dist/src/etcdctl/main.js",
  "dist/src/mutants/main.js",
  "dist/src/toxiproxy/main.js",
];

/** How the image of a binary is labelled, and the argument with which the binary prints its version. */
const SERVER = { kind: "etcd", versionArgument: "--version" };
const TOOL = { kind: "etcd-tool", versionArgument: "version" };

type Base = { readonly reference: string; readonly id: string };

/**
 * Finds, pulls or builds the image of a target that has one. Rejects with `TargetError`, `ImageError` or the signal's
 * reason.
 */
export async function findMemberImage(
  target: LaunchedTarget,
  kinds: readonly TargetKind<Target>[],
  options: ImageOptions,
): Promise<Program> {
  const builder: ImageBuilder = {
    fromBinary: (binary, version) => binaryImage(binary, version, options),
    fromTool: (binary, version) => binaryImage(binary, version, options, TOOL),
    fromRelease: (version) => releaseImage(version, options),
    fromEngine: (reference) => readImage(reference, options),
    fromStage: (stage, root) => serverImage(stage, options, root),
  };
  const found = await describeTarget(target, kinds).image?.(options, builder);
  assert(found !== undefined, "targets without an image have been refused", { target: target.kind });
  const { image: reference, args = [] } = found;
  const id = await requireImage(reference, options);
  // An image that is built here has a new ID after every build, but its tag is a hash of its content.
  const content = isContentTag(reference) ? reference : id;
  const hash = found.identity?.hash ?? buildHash(options.diskHooks === true ? "image-with-hooks" : "image", [content]);
  const build = withHash(describeFound(target, kinds, found), hash);
  const restoreTool = options.restoresBackup === true && (await build.findRestoreTool?.(options, builder));
  return { ...build, ...(restoreTool && { restoreTool }), reference, command: args };
}

/** Pulls the image unless the engine has it, and resolves with its ID. Rejects with `ImageError` if that fails. */
export async function requireImage(reference: string, options: ImageOptions): Promise<string> {
  return (await findOrPull(reference, options)).id;
}

/** Implements `ImageReader`. What it returns refers to the image by its ID, because a tag may move. */
export async function readImage(reference: string, options: ImageOptions): Promise<EngineImage> {
  const { id, content, entrypoint, defaultCommand } = await findOrPull(reference, options);
  return {
    content,
    entrypoint,
    defaultCommand,
    outputOf: (command) => outputInImage({ id, name: reference }, command, options),
    asMember: (version, server) => memberImageOn("etcd-image", version, { reference: id, id }, server, options),
  };
}

async function findOrPull(reference: string, options: ImageOptions): Promise<InspectedImage> {
  const found = await ensurePulled(reference, options);
  if (found === null) throw new ImageError(`${reference} is not in the Docker engine and cannot be pulled`);
  return found;
}

/** Pulls the image unless the engine has it. Resolves with null if the engine still lacks it. */
async function ensurePulled(reference: string, options: ImageOptions): Promise<InspectedImage | null> {
  const present = await inspectImage(reference, options);
  if (present !== null) return present;
  const failure = await pullImage(reference, options);
  if (failure !== null) options.log(`${reference} cannot be pulled: ${failure}`);
  return await inspectImage(reference, options);
}

/** Finds the image of the embedded proxy, unless `choice` is "toxiproxy". Rejects with `ImageError`. */
export async function findProxyImage(choice: ProxyChoice, options: ImageOptions): Promise<ProxyImage> {
  return await (choice === "toxiproxy" ? shopifyProxyImage(options) : embeddedProxyImage(options));
}

/**
 * Finds the base image. One that the user names is never replaced. The default is the public image, or else one with
 * this host's Node, for which a registry that has failed before is not tried again. Rejects with `ImageError`.
 */
export async function ensureBase(options: ImageOptions): Promise<Base> {
  const named = await namedImage("FAULTLINE_BASE_IMAGE", options);
  if (named !== null) return named;
  const found = await inspectImage(BASE_IMAGE, options);
  if (found !== null) return { reference: BASE_IMAGE, id: found.id };
  const local = await currentLocalBase(options);
  if (local !== null) return local;
  const pulled = await ensurePulled(BASE_IMAGE, options);
  return pulled === null ? await makeLocalBase(options) : { reference: BASE_IMAGE, id: pulled.id };
}

/**
 * The image that an environment variable names, with `tag` appended. Resolves with null if the variable is not set, and
 * rejects with `ImageError` if the image is neither present nor can be pulled.
 */
async function namedImage(name: string, options: ImageOptions, tag = ""): Promise<Base | null> {
  const value = variable(options.environment, name);
  if (value === null) return null;
  const reference = `${value}${tag}`;
  const found = await ensurePulled(reference, options);
  if (found !== null) return { reference, id: found.id };
  throw new ImageError(
    `${reference}, which ${name} names, is not in the Docker engine and cannot be pulled: ${LOAD_ADVICE}, or correct the variable`,
  );
}

/** The fallback base image, unless it is missing or has another Node than this process. */
async function currentLocalBase(options: ImageOptions): Promise<Base | null> {
  const found = await inspectImage(LOCAL_BASE_IMAGE, options);
  const isCurrent = found?.content.includes(`NODE_VERSION=${process.versions.node}`) === true;
  return isCurrent ? { reference: LOCAL_BASE_IMAGE, id: found.id } : null;
}

async function makeLocalBase(options: ImageOptions): Promise<Base> {
  const { log, signal } = options;
  const refusal = (why: string): ImageError =>
    new ImageError(
      `${BASE_IMAGE} is not in the Docker engine and cannot be pulled or built: ${why}; ${LOAD_ADVICE}, or name another with FAULTLINE_BASE_IMAGE`,
    );
  log(`building ${LOCAL_BASE_IMAGE} from this host's Node`);
  // The script takes the first Node on the PATH, which need not be the one that runs faultline.
  const PATH = [dirname(process.execPath), options.environment["PATH"]].filter(Boolean).join(delimiter);
  try {
    const command = ["sh", join(packageRoot(), "docker", "local-base"), LOCAL_BASE_IMAGE];
    const environment = { ...options.environment, PATH };
    await runCommand(command, { environment, signal, timeoutMs: LOCAL_BASE_TIMEOUT_MS });
  } catch (error) {
    signal.throwIfAborted();
    throw error instanceof CommandFailure ? refusal(error.message) : error;
  }
  // The script leaves alone an image of that name which it has not built.
  const made = await currentLocalBase(options);
  if (made === null) throw refusal(`the engine has no ${LOCAL_BASE_IMAGE} with Node ${process.versions.node}`);
  return made;
}

/**
 * Builds an image whose entry point is `binary`, and whose user 1000 can write to /data. Images are cached by content.
 * Rejects with `ImageError`, or with the signal's reason.
 */
async function binaryImage(
  binary: string,
  version: string,
  options: ImageOptions,
  { kind, versionArgument } = SERVER,
): Promise<string> {
  const files = await etcdFiles(binary, versionArgument, options);
  const base = await ensureBase(options);
  return await buildImage({ kind, version, files, dockerfile: "Dockerfile", target: null, base }, options);
}

/**
 * Like `binaryImage`, but based on etcd's official image, or on that of the user's mirror. Resolves with null if
 * `officialBase` does.
 */
async function releaseImage(version: string, options: ImageOptions): Promise<string | null> {
  const base = (await namedImage(MIRROR_VARIABLE, options, `:v${version}`)) ?? (await officialBase(version, options));
  return base && (await memberImageOn("etcd-official", version, base, [OFFICIAL_PROGRAM], options));
}

/**
 * Resolves with null if the release's official image cannot be pulled, or if it is not in the engine and an image of
 * that version was already built from a binary.
 */
async function officialBase(version: string, options: ImageOptions): Promise<Base | null> {
  const reference = officialImage(version, {});
  const isReplaced = (await builtImage("etcd", version, options)) !== null;
  const found = await (isReplaced ? inspectImage : ensurePulled)(reference, options);
  return found && { reference, id: found.id };
}

/** Like `binaryImage`, on top of an image in which `server` starts the server. */
async function memberImageOn(
  kind: string,
  version: string,
  base: Base,
  server: readonly string[],
  options: ImageOptions,
): Promise<string> {
  const files = [text("Dockerfile", memberDockerfile(base.reference, server)), text("data/.keep", "")];
  return await buildImage({ kind, version, files, dockerfile: "Dockerfile", target: null, base }, options);
}

/** The image of this package's embedded Toxiproxy. Rejects as `binaryImage` does. */
export async function embeddedProxyImage(options: ImageOptions): Promise<ProxyImage> {
  return {
    image: await serverImage("toxiproxy", options),
    name: "embedded toxiproxy",
    tokenIn: "path",
    command: (port, seed) => ["-host", "0.0.0.0", "-port", String(port), "-seed", String(seed)],
  };
}

/** Shopify's Toxiproxy, which does not use the run's seed. */
async function shopifyProxyImage(options: ImageOptions): Promise<ProxyImage> {
  const image = (await namedImage("FAULTLINE_TOXIPROXY_IMAGE", options))?.reference ?? TOXIPROXY_IMAGE;
  if ((await ensurePulled(image, options)) === null)
    throw new ImageError(
      "Shopify's Toxiproxy image is not in the Docker engine and cannot be pulled: name another with FAULTLINE_TOXIPROXY_IMAGE, or use --proxy embedded",
    );
  return { image, name: "toxiproxy", tokenIn: "header", command: (port) => ["-host=0.0.0.0", `-port=${port}`] };
}

/** Every build gets this package's Dockerfile, so that two compared builds have the same Node with the same options. */
async function serverImage(target: string, options: ImageOptions, root: string = PACKAGE_FOLDER): Promise<string> {
  const dockerfile = readFileSync(join(packageRoot(), DOCKERFILE), "utf8");
  const files = contextFiles(dockerfile, root, join(root, "dist"), root === PACKAGE_FOLDER ? [] : OPTIONAL_FILES);
  const version = faultlineVersion();
  const base = await ensureBase(options);
  return await buildImage({ kind: target, version, files, dockerfile: DOCKERFILE, target, base }, options);
}

/**
 * The build context: the files that the Dockerfile's COPY lines name. Paths under dist/ come from `built`, others from
 * `root`. Each of the files `optional` that is missing becomes an empty one. Throws `ImageError` for any other.
 */
export function contextFiles(
  dockerfile: string,
  root: string,
  built: string,
  optional: readonly string[] = [],
): readonly TarFile[] {
  const copied = [...dockerfile.matchAll(/^COPY (?!--from)(.+)$/gm)].flatMap((line) =>
    (line[1] as string).split(" ").slice(0, -1),
  );
  const files = [text(DOCKERFILE, dockerfile)];
  for (const name of copied) {
    const path = name.startsWith("dist/") ? join(built, name.slice("dist/".length)) : join(root, name);
    if (!existsSync(path)) {
      if (optional.some((one) => dirname(one) === name)) continue;
      throw new ImageError(
        `${path} is missing, which ${DOCKERFILE} needs: use a complete package, and run npm run build`,
      );
    }
    for (const each of filesUnder(path)) {
      // Type declarations are not needed at run time, and the image makes its own code caches.
      if (!/\.(d\.ts|cache)$/.test(each))
        files.push(file(`${name}${each}`, `${path}${each}`, each.endsWith("/main.js")));
    }
  }
  const missing = optional.filter((name) => !files.some((one) => one.name === name));
  return [...files, ...missing.map((name) => text(name, ""))];
}

/** Returns [""] for a file, and a suffix such as "/a/b.js" for each file in a folder. */
function filesUnder(path: string): readonly string[] {
  const isFile = (entry: { isFile(): boolean }): boolean => entry.isFile();
  try {
    return readdirSync(path, { recursive: true, withFileTypes: true })
      .filter(isFile)
      .map((entry) => join(entry.parentPath, entry.name).slice(path.length));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTDIR") return [""];
    throw error;
  }
}

/**
 * The files to put in an etcd image. A dynamically linked binary is packed with its libraries and their loader, because
 * the base image's may be too old.
 */
async function etcdFiles(binary: string, versionArgument: string, options: ImageOptions): Promise<readonly TarFile[]> {
  const path = locate(binary, options.environment);
  const libraries = await librariesOf(path, options);
  const loader = libraries.find((library) => basename(library).startsWith("ld-"));
  const folder = `${ETCD_ROOT}/lib`;
  const start = loader === undefined ? [] : [`${folder}/${basename(loader)}`, "--library-path", folder];
  return [
    text("Dockerfile", etcdDockerfile([...start, `${ETCD_ROOT}/etcd`], versionArgument)),
    file("files/etcd", path, true),
    file("files/health.js", join(packageRoot(), "docker", "server", "health.js"), false),
    text("files/package.json", '{ "type": "module" }\n'),
    ...libraries.map((library) => file(`files/lib/${basename(library)}`, library, true)),
  ];
}

/**
 * The Dockerfile for an etcd binary. The build prints its version, to prove that the binary works in the image.
 */
function etcdDockerfile(entrypoint: readonly string[], versionArgument: string): string {
  const health = ["node", `${ETCD_ROOT}/health.js`, "http://127.0.0.1:2379/health"];
  const variables = Object.entries(architectureOptIn({})).map(([name, value]) => `ENV ${name}=${value}\n`);
  return `ARG BASE
FROM \${BASE}
${variables.join("")}COPY files/ ${ETCD_ROOT}/
RUN mkdir /data && chown node:node /data
RUN ${JSON.stringify([...entrypoint, versionArgument])}
USER node
EXPOSE 2379 2380
HEALTHCHECK --interval=15s --timeout=5s --start-period=10s CMD ${JSON.stringify(health)}
ENTRYPOINT ${JSON.stringify(entrypoint)}
`;
}

/**
 * The Dockerfile on top of an image that has a server. etcd's official image has no shell, so /data is copied in and
 * not created by RUN.
 */
function memberDockerfile(base: string, server: readonly string[]): string {
  return `FROM ${base}
COPY --chown=1000:1000 data/ /data/
RUN ${JSON.stringify([...server, "--version"])}
USER 1000:1000
ENTRYPOINT ${JSON.stringify(server)}
`;
}

/** The paths of a binary's shared libraries. Empty if it is statically linked. */
async function librariesOf(path: string, { environment, signal }: ImageOptions): Promise<readonly string[]> {
  try {
    const output = await runCommand(["ldd", path], { environment, signal, timeoutMs: LDD_TIMEOUT_MS });
    return [...new Set([...(output ?? "").matchAll(/(\/\S+) \(0x/g)].map((match) => match[1] as string))];
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof CommandFailure) return [];
    throw error;
  }
}

function locate(program: string, environment: NodeJS.ProcessEnv): string {
  const found = program.includes("/") ? resolve(program) : onPath(program, environment);
  if (found === null) throw new ImageError(`${program} is not on the PATH: name it with --target etcd=BINARY`);
  return found;
}

function text(name: string, content: string): TarFile {
  return { name, bytes: Buffer.from(content), executable: false };
}

function file(name: string, path: string, executable: boolean): TarFile {
  return { name, bytes: readFileSync(path), executable };
}

/** The checkout or the installed package. Throws `ImageError` if it has no Dockerfile. */
function packageRoot(): string {
  if (existsSync(join(PACKAGE_FOLDER, "docker", "Dockerfile"))) return PACKAGE_FOLDER;
  throw new ImageError("docker/Dockerfile is missing: reinstall faultline");
}
