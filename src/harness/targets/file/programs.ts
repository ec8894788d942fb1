/** Finds the programs and the users that a target file names, before anything is launched. */

import { readdirSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { onPath, programIn, runCommand } from "../../host/exec.ts";
import { downloadOriginOf, ORIGIN_TEXTS } from "../../model/build.ts";
import { type FileTarget, type ReleaseSpec, type Runtime, withoutOfficial } from "../../model/plan.ts";
import type { Role } from "../../model/roles.ts";
import { buildHash, commandChecksums } from "../build-hash.ts";
import { findGoEtcd, whyGoEtcdMissing } from "../go-etcd.ts";
import type { GoEtcd } from "../go-etcd-version.ts";
import { findKine, whyKineMissing } from "../kine.ts";
import { type BuildName, type ResolveContext, TargetError } from "../target.ts";
import { descriptionOf } from "./kind.ts";
import { commandsOf } from "./parse.ts";
import { expand } from "./placeholders.ts";
import type { RoleDescription } from "./schema.ts";

/** The programs that are built from their Go module, or for etcd downloaded. */
const RELEASE = /^(etcd|kine)@(.*)$/;
/** The pattern is strict, because the version becomes a folder name and a Go module version. */
const MODULE_VERSION = /^\d{1,3}\.\d{1,3}\.\d{1,3}(-(alpha|beta|rc)\.?\d{1,3})?$/;
const ID_TIMEOUT_MS = 10_000;

export interface UnixUser {
  readonly uid: number;
  readonly gid: number;
}

/** A role whose programs have been found. */
export interface FoundRole extends RoleDescription {
  readonly role: Role;
  /** The path of each program, keyed as the file writes it. */
  readonly programs: ReadonlyMap<string, string>;
  /** The user to switch to. Null if the processes run as faultline's own. */
  readonly account: UnixUser | null;
  /** The placeholders that are the same for all processes. */
  readonly values: ReadonlyMap<string, string>;
}

/**
 * Finds or builds every program of the target. In containers the images have the programs.
 * Rejects with `TargetError`, or with the signal's reason.
 */
export async function findRoles(
  target: FileTarget,
  context: ResolveContext,
  runtime: Runtime,
): Promise<BuildName & { readonly roles: readonly FoundRole[] }> {
  const { name, version, file, roles: described } = descriptionOf(target);
  const folder = dirname(file);
  const values = commonValues(folder, version);
  const roles: FoundRole[] = [];
  let release: GoEtcd | undefined;
  for (const [index, role] of described.entries()) {
    const programs = new Map<string, string>();
    for (const [, [written = ""]] of commandsOf(role)) {
      const program = expand(written, values);
      const inImage = RELEASE.exec(program)?.[1] ?? program;
      const spec = runtime === "process" ? etcdReleaseOf(program) : null;
      const etcd = spec === null ? undefined : await findGoEtcd(spec, context);
      // If the file names several releases, a download is the one to show.
      if (etcd !== undefined && (release === undefined || downloadOriginOf(etcd) !== null)) release = etcd;
      const path =
        runtime === "process" ? (etcd?.binary ?? (await findProgram(program, role, folder, context))) : inImage;
      programs.set(written, path);
    }
    const image = role.image && expand(role.image, values);
    roles.push({
      ...role,
      image,
      role: target.roles[index] as Role,
      programs,
      account: await accountOf(`role ${role.name}`, role.user, context, runtime),
      values,
    });
  }
  const checksums = runtime === "process" ? roles.flatMap((role) => roleChecksums(role, context.environment)) : null;
  const identity = {
    version: version ?? "unknown",
    commit: null,
    dirty: false,
    ...(checksums !== null && { hash: buildHash("files", [target.sha256, ...checksums]) }),
    ...(release?.origin !== undefined && { origin: release.origin, compiler: release.compiler }),
  };
  const label = version === undefined ? name : `${name} ${version}`;
  const download = downloadOriginOf(identity);
  return {
    label: download === null ? label : `${label} (${ORIGIN_TEXTS[download]}, ${identity.compiler})`,
    identity,
    roles,
  };
}

/** The release that a program such as `etcd@3.7.5` or `etcd@3.7.5+official` names. Null for any other program. */
function etcdReleaseOf(program: string): ReleaseSpec | null {
  const plain = withoutOfficial(program);
  const [, store, version = ""] = RELEASE.exec(plain) ?? [];
  if (store !== "etcd" || !MODULE_VERSION.test(version)) return null;
  return { kind: "version", version, ...(plain !== program && { official: true }) };
}

function commonValues(folder: string, version: string | undefined): ReadonlyMap<string, string> {
  return new Map(Object.entries({ dir: folder, ...(version === undefined ? {} : { version }) }));
}

/** Why `findRoles` is sure to fail for processes, or null. It builds nothing, and runs none of the file's commands. */
export async function whyRolesMissing(target: FileTarget, context: ResolveContext): Promise<string | null> {
  const { version, file, roles } = descriptionOf(target);
  const folder = dirname(file);
  for (const role of roles)
    for (const [, [written = ""]] of commandsOf(role)) {
      const reason = await whyProgramMissing(expand(written, commonValues(folder, version)), role, folder, context);
      if (reason !== null) return reason;
    }
  return null;
}

async function whyProgramMissing(
  program: string,
  role: RoleDescription,
  folder: string,
  context: ResolveContext,
): Promise<string | null> {
  const release = etcdReleaseOf(program);
  if (release !== null) return await whyGoEtcdMissing(release, context);
  const [, store, version = ""] = RELEASE.exec(program) ?? [];
  if (store === "kine" && MODULE_VERSION.test(version)) return whyKineMissing(version, context);
  try {
    await findProgram(program, role, folder, context);
    return null;
  } catch (error) {
    if (error instanceof TargetError) return error.message;
    throw error;
  }
}

function roleChecksums(role: FoundRole, environment: NodeJS.ProcessEnv): readonly string[] {
  return commandsOf(role).flatMap(([, [written = "", ...args]]) => {
    const command = [role.programs.get(written) as string, ...args.map((word) => expand(word, role.values))];
    return commandChecksums(command, environment);
  });
}

/** Finds any program but a release of etcd. */
async function findProgram(
  program: string,
  role: RoleDescription,
  folder: string,
  context: ResolveContext,
): Promise<string> {
  const [, store, version = ""] = RELEASE.exec(program) ?? [];
  if (store !== undefined && !MODULE_VERSION.test(version))
    throw new TargetError(`role ${role.name}: "${version}" is not a release; write ${store}@1.2.3`);
  if (store === "kine") return await findKine(version, context);
  return findExecutable(program, {
    owner: `role ${role.name}`,
    folder,
    path: role.path,
    environment: context.environment,
  });
}

interface ProgramSearch {
  /** Names what needs the program, in errors. */
  readonly owner: string;
  /** The target file's folder. */
  readonly folder: string;
  /** Patterns of folders to search after the PATH. */
  readonly path: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

/** The absolute path of a program that is given by name, or relative to the target file. Throws `TargetError`. */
export function findExecutable(program: string, { owner, folder, path, environment }: ProgramSearch): string {
  const folders = path.flatMap((each) => matching(each, folder));
  const found = program.includes("/")
    ? programIn([folder], program)
    : (onPath(program, environment) ?? programIn(folders, program));
  if (found !== null) return found;
  const where = ["on the PATH", ...path.map((each) => `in ${each}`)].join(" or ");
  const problem = program.includes("/") ? `${resolve(folder, program)} is not` : `${program} is not ${where} as`;
  throw new TargetError(`${owner}: ${problem} an executable program`);
}

/** The folders that a pattern with at most one `*` component names, highest version first. */
function matching(pattern: string, folder: string): readonly string[] {
  const [, parent, rest = ""] = /^(.*?\/)\*(\/.*)?$/.exec(pattern) ?? [];
  if (parent === undefined) return [resolve(folder, pattern)];
  try {
    return readdirSync(resolve(folder, parent))
      .sort((a, b) => b.localeCompare(a, "en", { numeric: true }))
      .map((name) => resolve(folder, `${parent}${name}${rest}`));
  } catch {
    return [];
  }
}

/** The user to switch to, or null to stay faultline's own. `owner` is named in errors. Rejects with `TargetError`. */
export async function accountOf(
  owner: string,
  user: string | undefined,
  context: ResolveContext,
  runtime: Runtime,
): Promise<UnixUser | null> {
  // Only root can switch users here, but a pod may run as any.
  if (user === undefined || (process.getuid?.() !== 0 && runtime !== "kubernetes")) return null;
  const id = async (flag: string): Promise<number> => {
    const output = await runCommand(["id", flag, user], { ...context, timeoutMs: ID_TIMEOUT_MS }).catch(() => null);
    context.signal.throwIfAborted();
    if (output === null) throw new TargetError(`${owner}: this machine has no user ${user}`);
    return Number(output);
  };
  return { uid: await id("-u"), gid: await id("-g") };
}
