/** Tells whether two texts name the same target, however they spell the path of its program, checkout or file. */
import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { onPath } from "../host/exec.ts";
import { SUFFIXES_PATTERN, withoutOfficial } from "../model/plan.ts";
import { targetFileOf } from "./file/kind.ts";
import { resolveUserPath } from "./user-path.ts";

/** The forms with a path, each as what precedes the path, the path, and what follows it. */
const PATH_FORMS = [
  new RegExp(`^((?:etcd|ts)@git:)([^#]+?)(#.*|${SUFFIXES_PATTERN})$`, "s"),
  new RegExp(`^(etcd=)(.+?)(${SUFFIXES_PATTERN})$`, "s"),
  /^(ts=)(.+)()$/s,
];

interface LocatedTarget {
  readonly prefix: string;
  readonly path: string;
  readonly suffix: string;
}

/** A release is the same target with and without `+official`. Relative paths start at the working directory. */
export function isSameTarget(a: string, b: string): boolean {
  return a === b || identityOf(a) === identityOf(b);
}

/** Whether both paths lead to one file or folder, which need not exist yet. */
export function isSamePath(a: string, b: string): boolean {
  return realPathOf(resolveUserPath(a, process.env)) === realPathOf(resolveUserPath(b, process.env));
}

/**
 * A target that a file in `folder` refers to. If its path leads nowhere from the working directory, but does from
 * `folder`, it is taken from there, so that the file serves a command in any directory.
 */
export function referredTarget(text: string, folder: string): string {
  const located = locate(text);
  if (located === null || existsSync(resolveUserPath(located.path, process.env))) return text;
  const beside = resolve(folder, located.path);
  return existsSync(beside) ? `${located.prefix}${beside}${located.suffix}` : text;
}

function identityOf(text: string): string {
  const located = locate(text);
  if (located === null) return withoutOfficial(text);
  return JSON.stringify([located.prefix, realPathOf(resolveUserPath(located.path, process.env)), located.suffix]);
}

/** Null for a target without a path, such as a release, or a program that is not on the PATH. */
function locate(text: string): LocatedTarget | null {
  const written = text.replace(/^etcd(?=\+|$)/, "etcd=etcd");
  const [, prefix, path, suffix] = PATH_FORMS.map((form) => form.exec(written)).find(Boolean) ?? [];
  if (prefix === undefined || path === undefined || suffix === undefined) {
    const named = targetFileOf(text);
    return named && { prefix: "", path: named.file, suffix: named.version === undefined ? "" : `@${named.version}` };
  }
  const found = prefix === "etcd=" && !path.includes("/") ? onPath(path, process.env) : path;
  return found === null ? null : { prefix, path: found, suffix };
}

/** Resolves the links in as much of an absolute path as can be read. A job may validate its suite before it builds. */
function realPathOf(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
  }
}
