/**
 * The targets `ts`, `ts=DIR`, `ts@git:DIR`, `ts@image:REF` and `mutant:NAME`: this package's etcd-ts, another
 * package's, one that is built from source, one in an image, and one with a seeded bug.
 */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { nearest } from "../../base/nearest.ts";
import { MEMBER_NODE_OPTIONS, nodeCommand } from "../../base/node-options.ts";
import { MUTANT_NAMES } from "../../mutants/names.ts";
import { CommandFailure, runCommand } from "../host/exec.ts";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { type BuildIdentity, buildText, commitText } from "../model/build.ts";
import type { EtcdTsTarget, GitSource, ImageSource, MutantTarget } from "../model/plan.ts";
import { withBuildErrors } from "./build-errors.ts";
import { buildHash, fileChecksum } from "./build-hash.ts";
import { etcdFlags } from "./command-line.ts";
import { etcdTsMemberImage, etcdTsRestoreTool, findEtcdTsImage } from "./etcd-ts-image.ts";
import { NoRestoreProgram } from "./go-etcd-restore.ts";
import { formatImage, IMAGE_NEEDS_DOCKER, parseImage, whyNotImage } from "./image-spec.ts";
import { packageIdentity } from "./package-identity.ts";
import { buildTsSource } from "./source/build-ts.ts";
import { pinned } from "./source/pinned.ts";
import { readSourceFile } from "./source/read-file.ts";
import { formatSource, parseSource, whyNotSource } from "./source/spec.ts";
import { throwIfCrashed } from "./start-crash.ts";
import {
  type BuildName,
  type ContainerImage,
  type Executable,
  type ImageBuilder,
  type MemberSettings,
  type ResolveContext,
  type RestoreTool,
  type ServerBuild,
  TargetError,
  type TargetKind,
} from "./target.ts";
import { resolveUserPath } from "./user-path.ts";
import { ETCD_TS_ACTIVITIES, ETCD_TS_FEATURES, variedFlags } from "./variations.ts";

/** The `dataFormat` of every build of etcd-ts. */
export const ETCD_TS_FORMAT = "etcd-ts";

const VERSION_TIMEOUT_MS = 20_000;
/** The first release with this version has no TLS, users or gateway, and few flags. */
const FIRST_VERSION = /"version":\s*"0\.1\.0"/;
const MUTANT_PREFIX = "mutant:";
/**
 * The mutant without a bug. Only the mutants' program has disk hooks, failpoints, a controlled clock and small WAL
 * segments, so `ts` runs as this one when it needs them.
 */
export const HEALTHY = "healthy";

/**
 * The folder in which the servers' programs are found by path, because the harness must not import the server's code.
 */
const SOURCE_ROOT = join(PACKAGE_FOLDER, "dist", "src");

const SERVER_PROGRAM = "dist/src/etcd/main.js";
/** The first release lacks it. */
const RESTORE_MODULE = "dist/src/etcdctl/restore.js";
/** Where docker/Dockerfile puts the package. */
const IMAGE_ROOT = "/app";

/** The server of another built package, whose folder is `root`. */
type FoundPackage = Required<Executable> & { readonly root: string };

const ANY_PACKAGE = {
  dataFormat: ETCD_TS_FORMAT,
  parsesFlagsForVersion: true,
  capabilities: [
    "membership",
    "disk-faults",
    "cpu-profiles",
    "force-new-cluster",
    "revision-bump",
    "health",
    "peer-tls",
    "client-tls",
    "jwt",
    "revocation-list",
    "http-listener",
  ],
  peerDialing: "routes",
  // V8 charges the samples of an inlined function to its caller, and no two processes inline alike.
  profilerOptions: ["--no-turbo-inlining"],
  flags: etcdTsFlags,
  runsOnNode: true,
  // The package may be of any release.
  variations: { flags: [], peerTls: false },
} as const satisfies Partial<ServerBuild>;

/** A build that has the mutants' program too. */
const WITH_HOOKS = {
  ...ANY_PACKAGE,
  capabilities: [...ANY_PACKAGE.capabilities, "disk-hooks", "catch-up-entries", "failpoints", "clock", "wal-segments"],
  variations: { flags: variedFlags(7, 0), features: ETCD_TS_FEATURES, activities: ETCD_TS_ACTIVITIES },
} as const satisfies Partial<ServerBuild>;
/** Go etcd's suffixes are accepted, and change nothing: the hooks are used whenever a plan needs them. */
const HOOK_SUFFIXES = /(\+failpoints|\+instrumented){1,2}$/;
const WITH_RACE = /^ts(?:@(?:git|image):.*|(?:\+[a-z]+)*)\+race(?:\+[a-z]+)*$/;

export const ETCD_TS: TargetKind<EtcdTsTarget> = {
  name: "ts",
  implementation: "other",
  description:
    "etcd-ts: this package's, that of a built package in DIR or of an image, or a checkout, which is built on first use.",
  forms: ["ts", "ts=DIR", "ts@git:DIR[#REVISION]", "ts@image:REF"],
  parse(text) {
    if (text === "ts") return { kind: "ts" };
    if (WITH_RACE.test(text)) return null;
    const source = parseSource(text.replace(HOOK_SUFFIXES, "")) ?? parseImage(text);
    if (source !== null) return { kind: "ts", source };
    return text.startsWith("ts=") && text !== "ts=" ? { kind: "ts", directory: text.slice("ts=".length) } : null;
  },
  whyInvalid: (text) =>
    WITH_RACE.test(text) ? `"${text}": only Go etcd has a race detector` : (whyNotSource(text) ?? whyNotImage(text)),
  guess(text) {
    if (text === "etcd-ts") return "ts";
    return text !== "" && existsSync(join(text, "package.json")) ? `ts=${text}` : null;
  },
  format({ directory, source }) {
    if (source) return source.kind === "image" ? formatImage("ts", source) : formatSource("ts", source);
    return directory === undefined ? "ts" : `ts=${directory}`;
  },
  resolve({ directory, source }, context) {
    if (source?.kind === "image") throw new TargetError(IMAGE_NEEDS_DOCKER);
    if (source) return findSourceBuild(source, context);
    return directory === undefined ? ownExecutable(null, context) : findInPackage(directory, context);
  },
  whyMissing({ directory, source }, { environment }) {
    if (source?.kind === "image") return IMAGE_NEEDS_DOCKER;
    const folder = source?.repository ?? directory;
    return folder === undefined || existsSync(resolveUserPath(folder, environment)) ? null : `${folder} does not exist`;
  },
  async flagSupport({ directory, source }, context) {
    // An image does not show its release, so it is taken for a later one than the first.
    if (source?.kind === "image") return () => true;
    const sources = directory === undefined ? source : { repository: directory };
    const manifest = sources === undefined ? "" : await readSourceFile(sources, "package.json", context);
    return () => !FIRST_VERSION.test(manifest);
  },
  describe({ directory, source }) {
    if (source) return source.kind === "image" ? imageBuild(source) : sourceBuild(source);
    return directory === undefined ? ownBuild(null) : packageBuild(directory);
  },
};

export const MUTANT: TargetKind<MutantTarget> = {
  name: "mutant",
  store: "ts",
  implementation: "other",
  description: "etcd-ts with one seeded bug, to show that a plan detects it.",
  forms: [`${MUTANT_PREFIX}NAME`],
  parse(text) {
    const name = MUTANT_NAMES.find((each) => text === `${MUTANT_PREFIX}${each}`);
    return name === undefined ? null : { kind: "mutant", name };
  },
  whyInvalid(text) {
    if (!text.startsWith(MUTANT_PREFIX)) return null;
    const name = text.slice(MUTANT_PREFIX.length);
    const meant = nearest(name, MUTANT_NAMES);
    const advice = meant === null ? `there are ${MUTANT_NAMES.join(", ")}` : `the nearest name is ${meant}`;
    return `there is no mutant "${name}"; ${advice}`;
  },
  format: ({ name }) => `${MUTANT_PREFIX}${name}`,
  resolve: ({ name }, context) => ownExecutable(name, context),
  flagSupport: () => () => true,
  describe: ({ name }) => ownBuild(name),
};

/** The command that starts a server of this package, or of that in `folder`: the regular one if `mutant` is null. */
export function etcdTsCommand(mutant: string | null, folder: string = SOURCE_ROOT): readonly string[] {
  if (mutant === null) return memberCommand(join(folder, "etcd", "main.js"));
  return [...memberCommand(join(folder, "mutants", "main.js")), mutant];
}

function memberCommand(main: string): readonly string[] {
  return nodeCommand(process.execPath, MEMBER_NODE_OPTIONS, main);
}

function etcdTsFlags(member: MemberSettings): readonly string[] {
  // The server does not know the name of a peer that joins later, so that peer's route is keyed by its URL.
  const routes = member.peerRoutes.map(
    ({ name, peerUrl, proxyUrl }) => `${member.initialCluster.has(name) ? name : peerUrl}=${proxyUrl}`,
  );
  return [...etcdFlags(member), ...(routes.length === 0 ? [] : ["--peer-dial-override", routes.join(",")])];
}

function ownBuild(mutant: string | null): Partial<ServerBuild> {
  return {
    ...WITH_HOOKS,
    findRestoreTool: (_, builder) => restoreToolOf(builder),
    flagCheck: [...etcdTsCommand(null), "--version"],
    variations: { ...WITH_HOOKS.variations, ...(mutant === "tiny-knobs" && { seedVariable: "FAULTLINE_KNOBS" }) },
    async image(context, builder) {
      return { ...(await imageOf(variantOf(mutant, context), builder)), ...(await ownName(mutant, context)) };
    },
  };
}

function packageBuild(directory: string): Partial<ServerBuild> {
  return {
    ...ANY_PACKAGE,
    hasLocalImage: true,
    findRestoreTool: async (context, builder) => restoreToolOf(builder, (await findInPackage(directory, context)).root),
    async image(context, builder) {
      const { root, label, identity } = await findInPackage(directory, context);
      return { ...(await imageOf(null, builder, root)), label, identity };
    },
  };
}

function sourceBuild(source: GitSource): Partial<ServerBuild> {
  return {
    ...WITH_HOOKS,
    hasLocalImage: true,
    findRestoreTool: (context, builder) => sourceRestoreTool(source, context, builder),
    async image(context, builder) {
      const { root, label, identity } = await findSourceBuild(source, context);
      return { ...(await imageOf(variantOf(null, context), builder, root)), label, identity };
    },
  };
}

function imageBuild(source: ImageSource): Partial<ServerBuild> {
  return {
    ...ANY_PACKAGE,
    requireGivenImage: (reader) => findEtcdTsImage(source, reader),
    image: (_, builder) => etcdTsMemberImage(source, builder),
    findRestoreTool: (_, builder) => etcdTsRestoreTool(source, builder),
  };
}

/** The etcdctl-ts of this package, or of that in `root`. */
async function restoreToolOf(builder: ImageBuilder | undefined, root?: string): Promise<RestoreTool> {
  if (builder !== undefined) return { image: await builder.fromStage("etcd-ts", root), command: ["etcdctl-ts"] };
  const folder = root === undefined ? SOURCE_ROOT : join(root, "dist", "src");
  return { command: [process.execPath, join(folder, "etcdctl", "main.js")] };
}

/**
 * The server's own `snapshot restore`. A build from source has no program etcdctl-ts, but the server imports that code,
 * so every build has it at no cost, also one that an earlier release has cached. Rejects with `TargetError`.
 */
async function sourceRestoreTool(
  source: GitSource,
  context: ResolveContext,
  builder: ImageBuilder | undefined,
): Promise<RestoreTool> {
  const { root, identity } = await builtSource(source, context);
  if (!existsSync(join(root, RESTORE_MODULE)))
    throw new NoRestoreProgram(
      `restoring a backup needs \`snapshot restore\`, which etcd-ts ${commitText(identity)} lacks`,
    );
  if (builder === undefined) return { command: [process.execPath, join(root, SERVER_PROGRAM)] };
  // The compiler does not make the program executable.
  return { image: await builder.fromStage("etcd-ts", root), command: ["node", `${IMAGE_ROOT}/${SERVER_PROGRAM}`] };
}

async function imageOf(mutant: string | null, builder: ImageBuilder, root?: string): Promise<ContainerImage> {
  if (mutant === null) return { image: await builder.fromStage("etcd-ts", root), args: [] };
  return { image: await builder.fromStage("etcd-ts-mutant", root), args: [mutant] };
}

async function ownExecutable(mutant: string | null, context: ResolveContext): Promise<Executable> {
  return { command: etcdTsCommand(variantOf(mutant, context)), ...(await ownName(mutant, context)) };
}

function variantOf(mutant: string | null, { diskHooks = false }: ResolveContext): string | null {
  return mutant ?? (diskHooks ? HEALTHY : null);
}

async function ownName(mutant: string | null, context: ResolveContext): Promise<BuildName> {
  const label = mutant === null ? "etcd-ts" : `etcd-ts mutant (${mutant})`;
  return { label, identity: await serverIdentity(PACKAGE_FOLDER, context) };
}

/**
 * Finds the server in a built checkout or in `node_modules/faultline`. Runs it once with `--version`, so that a missing
 * dependency is reported before the run. Rejects with `TargetError`.
 */
export async function findInPackage(directory: string, context: ResolveContext): Promise<FoundPackage> {
  const root = resolveUserPath(directory, context.environment);
  checkPackage(root);
  const main = join(root, SERVER_PROGRAM);
  const advice = "run npm ci && npm run build there";
  if (!existsSync(main)) throw new TargetError(`${root} is not built: ${advice}`);
  try {
    await runCommand([process.execPath, main, "--version"], { ...context, timeoutMs: VERSION_TIMEOUT_MS });
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    await throwIfCrashed(error, root, context.environment);
    throw new TargetError(`the etcd-ts in ${root} does not start: ${errorLine(error)}; ${advice}`);
  }
  const identity = await serverIdentity(root, context);
  return { root, command: memberCommand(main), label: `etcd-ts ${buildText(identity)}`, identity };
}

function builtSource(source: GitSource, context: ResolveContext): ReturnType<typeof buildTsSource> {
  const building = pinned(formatSource("ts", source), () => buildTsSource(source, context));
  return withBuildErrors(building, context.signal);
}

async function findSourceBuild(source: GitSource, context: ResolveContext): Promise<FoundPackage> {
  const built = await builtSource(source, context);
  const identity = { ...(await serverIdentity(built.root, context)), ...built.identity };
  const command = etcdTsCommand(variantOf(null, context), join(built.root, "dist", "src"));
  return { root: built.root, command, label: `etcd-ts ${buildText(identity)}`, identity };
}

async function serverIdentity(root: string, context: ResolveContext): Promise<BuildIdentity> {
  const hash = buildHash("files", serverFiles(join(root, "dist", "src")).map(fileChecksum));
  return { ...(await packageIdentity(root, context)), hash };
}

/** The code of both servers, since a plan's faults decide which one runs. Without a bundle, any module may be in it. */
function serverFiles(folder: string): readonly string[] {
  const names = existsSync(join(folder, "bundle", "etcd.bundle.js"))
    ? ["etcd/main.js", "mutants/main.js", "bundle/run.js", "bundle/etcd.bundle.js", "bundle/mutants.bundle.js"]
    : readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".js"));
  return names
    .sort()
    .map((name) => join(folder, name))
    .filter((file) => existsSync(file));
}

function checkPackage(root: string): void {
  const installed = join(root, "node_modules", "faultline");
  const hint = existsSync(installed)
    ? `write ts=${installed}`
    : "expected a checkout or an installed package of faultline";
  let manifest: { readonly name?: unknown } | null;
  try {
    manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code === "ENOENT" ? (existsSync(root) ? "has no package.json" : "does not exist") : message;
    throw new TargetError(`${root} ${why}: ${hint}`);
  }
  if (manifest?.name === "faultline") return;
  throw new TargetError(`${root} holds ${String(manifest?.name ?? "no package")}, not faultline: ${hint}`);
}

/** Picks the error message from Node's stderr, which has the source location before it and Node's version after it. */
function errorLine({ stderr, message }: CommandFailure): string {
  return /^\w*Error\b.*$/m.exec(stderr)?.[0] ?? message;
}
