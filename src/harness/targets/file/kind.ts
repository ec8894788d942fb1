/** The targets `FILE.yaml` and `FILE.yaml@VERSION`, and the target files that ship with the package, by name. */

import { createHash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { getOrAdd } from "../../../base/get-or-add.ts";
import { readText, TextError } from "../../../base/text.ts";
import { PACKAGE_FOLDER } from "../../host/package.ts";
import type { FileTarget } from "../../model/plan.ts";
import { PlanError } from "../../plan/error.ts";
import { PLAN_MAX_BYTES } from "../../plan/text.ts";
import { normalizedEndpoint } from "../endpoints.ts";
import { TargetError, type TargetKind } from "../target.ts";
import { parseTargetFile, rolesOf } from "./parse.ts";
import { type TargetDescription, VERSION } from "./schema.ts";
import { SHIPPED_TARGETS } from "./shipped.ts";

/** A path to a target file. A text such as `etcd=a.yaml` belongs to another kind of target. */
const FILE_NAME = /^(?![a-z][a-z0-9-]*[=@:]).*\.(ya?ml|json)$/is;

/** Loading a suite reads each target file hundreds of times. These are the latest valid ones, by their hashes. */
const parsedFiles = new Map<string, TargetDescription>();
const PARSED_FILES_MAX = 32;

export const TARGET_FILE: TargetKind<FileTarget> = {
  name: "target-file",
  description: "Any store that a target file describes: your own file, or a shipped one by its name.",
  forms: [...SHIPPED_TARGETS, "FILE.yaml"],
  claims: (text) => split(text) !== null,
  parse(text) {
    const named = split(text);
    if (named === null || whyInvalid(text) !== null) return null;
    const source = SHIPPED_TARGETS.includes(named.source) ? named.source : resolve(named.source);
    const { description, sha256 } = read(named.source);
    const { name, profile, deviations, lacks = [], availability, failOnLog, members, disposable = false } = description;
    // Each role has its own part of `mayLose`.
    const { mayLose: _, ...timing } = availability ?? {};
    const endpoints = members?.map(({ endpoint }) => normalizedEndpoint(endpoint, "http"));
    if (named.version !== undefined && description.version === undefined)
      throw new PlanError(`${named.source} has no \`version\` for @${named.version} to override`);
    return {
      kind: "target-file",
      ...named,
      source,
      name,
      sha256,
      traits: { profile, deviations, ...(lacks.length > 0 && { lacks }) },
      roles: rolesOf(description),
      ...(availability && { availability: timing }),
      ...(failOnLog && { failOnLog }),
      ...(endpoints && { endpoints, disposable }),
    };
  },
  whyInvalid,
  format: ({ source, version }) => (version === undefined ? source : `${source}@${version}`),
  resolve({ name }) {
    throw new TargetError(`${name} is a target file, and this command needs a single program with etcd's own flags`);
  },
  describe: () => ({ dataFormat: "a target file", capabilities: ["disk-faults", "disk-throttling"] }),
};

/** Whether `text` names a target file by its path. Such a file is the user's, and its commands need their consent. */
export function isTargetPath(text: string): boolean {
  return FILE_NAME.test(split(text)?.source ?? "");
}

/** The file that `text` names by its path or as a shipped one, which need not exist. Null for any other target. */
export function targetFileOf(text: string): { readonly file: string; readonly version: string | undefined } | null {
  const named = split(text);
  return named && { file: fileOf(named.source), version: named.version };
}

/**
 * Reads the target's file again, for its commands. Plans do not store them, because they may hold passwords. Throws
 * `TargetError` if the file is no longer the one that the plan was loaded with.
 */
export function descriptionOf(target: FileTarget): TargetDescription & { readonly file: string } {
  let reason = "has changed since the plan was loaded";
  try {
    const { description, sha256 } = read(target.source);
    const version = target.version ?? description.version;
    if (sha256 === target.sha256) return { ...description, version, file: fileOf(target.source) };
  } catch (error) {
    if (!(error instanceof PlanError)) throw error;
    reason = `${reason}: ${error.message.split("\n", 1)[0]}`;
  }
  throw new TargetError(`${target.source} ${reason}`);
}

function split(text: string): Pick<FileTarget, "source" | "version"> | null {
  const isSource = (source: string): boolean => SHIPPED_TARGETS.includes(source) || FILE_NAME.test(source);
  if (isSource(text)) return { source: text };
  const at = text.lastIndexOf("@");
  return at > 0 && isSource(text.slice(0, at)) ? { source: text.slice(0, at), version: text.slice(at + 1) } : null;
}

function whyInvalid(text: string): string | null {
  const named = split(text);
  if (named === null) return null;
  const { source, version } = named;
  if (version !== undefined && !VERSION.test(version)) return `"${version}" is not a version; write ${source}@1.2.3`;
  try {
    const stats = statSync(fileOf(source));
    if (!stats.isFile()) return `${source} is not a regular file`;
    return stats.size > PLAN_MAX_BYTES ? `${source}: more than ${PLAN_MAX_BYTES >> 10} KiB: not a target file` : null;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return code === "ENOENT" ? `${source}: no such target file` : `cannot read ${source}: ${message}`;
  }
}

function fileOf(source: string): string {
  return SHIPPED_TARGETS.includes(source) ? join(PACKAGE_FOLDER, "workloads", "targets", `${source}.yaml`) : source;
}

function read(source: string): { readonly description: TargetDescription; readonly sha256: string } {
  let text: string;
  try {
    text = readText(readFileSync(fileOf(source)));
  } catch (error) {
    const { message } = error as Error;
    throw new PlanError(error instanceof TextError ? `${source}: ${message}` : `cannot read ${source}: ${message}`);
  }
  const sha256 = createHash("sha256").update(text).digest("hex");
  if (parsedFiles.size >= PARSED_FILES_MAX) parsedFiles.clear();
  return { description: getOrAdd(parsedFiles, sha256, () => parseTargetFile(text, source)), sha256 };
}
