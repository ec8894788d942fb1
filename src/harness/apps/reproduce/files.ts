/** Selects the files of a plan's applications that a pack embeds, and keeps secrets out of them. */
import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { asShipped } from "../../plan/shipped.ts";
import { PLAN_MAX_BYTES } from "../../plan/text.ts";
import { filesOfPlugin } from "../../plugins/files.ts";
import { supplyLineOf } from "../../run/embedded-files.ts";
import {
  filesNamedBy,
  LISTED_MAX,
  pathsUnder,
  secretsInFile,
  secretsInFilesOf,
  whyPrivate,
} from "../../secrets/files.ts";
import { PRIVATE_KEY } from "../../secrets/find.ts";
import { addSecrets, redactInput } from "../../secrets/known.ts";
import type { App, PackedApps } from "../model/app.ts";

/** The rest of a plan file's size is for the plan, the evidence and indentation. */
const FILES_MAX_BYTES = PLAN_MAX_BYTES / 2;

interface AppFile {
  readonly path: string;
  /** What to embed in place of the file's content. */
  readonly text?: string;
  /** The option or the variable that names the file; empty if there is none. */
  readonly option: string;
  /** The names of the folders on the way to it from the application's `dir`. */
  readonly folders: readonly string[];
}

/** Reads the files that the applications name by relative paths, and those that scripts among them import. */
export function packApps(apps: readonly App[]): PackedApps {
  const all = apps.flatMap(filesOfApp);
  const places = [...apps.map(({ dir }) => dir), ...all.flatMap(({ path, text }) => (text === undefined ? path : []))];
  let root = places[0] as string;
  while (!places.every((place) => isInside(root, place))) root = dirname(root);
  // The package.json that sets the type of the scripts may be far above them.
  const nameOf = (path: string): string => (isInside(root, path) ? relative(root, path) : basename(path));
  addSecrets(apps.flatMap(secretsInFilesOf));
  const { texts, omitted } = readFiles(all);
  const embedded = [...texts].map(([path, text]) => ({
    name: nameOf(path),
    text: redactInput({ text }).text,
    original: text,
  }));
  const hash = createHash("sha256").update(JSON.stringify(embedded.map(({ name, text }) => [name, text])));
  const folder = `files-${hash.digest("hex").slice(0, 8)}`;
  return {
    apps: apps.map((app) => ({
      ...app,
      dir: filesOfApp(app).length > 0 ? join(folder, relative(root, app.dir)) : (asShipped(app.dir) ?? "."),
    })),
    files: Object.fromEntries(embedded.map(({ name, text }) => [join(folder, name), text])),
    supply: [
      ...apps.flatMap(unpackedEntries),
      ...[...omitted].map(([path, reason]) => `${join(folder, nameOf(path))}, which ${reason}`),
      ...embedded.flatMap(({ name, text, original }) => (text === original ? [] : supplyLineOf(join(folder, name)))),
    ],
  };
}

/** A line for each entry of `files` of which nothing can be included. */
function unpackedEntries({ name, dir, files = [] }: App): readonly string[] {
  return files.flatMap((written) => {
    if (!existsSync(resolve(dir, written))) return `${written} of ${name}, which was not found`;
    return pathsUnder(dir, written) === null
      ? `${written} of ${name}, which is unreadable or has ${LISTED_MAX} entries or more`
      : [];
  });
}

/** By path, the texts to embed and the reasons to omit the others. Adds the secrets of configuration files. */
function readFiles(all: readonly AppFile[]): Readonly<Record<"texts" | "omitted", ReadonlyMap<string, string>>> {
  const texts = new Map<string, string>();
  const omitted = new Map<string, string>();
  // A file may be named twice, and only once as a secret.
  for (const file of all) {
    const reason = whyPrivate(file.path, file.option, file.folders);
    if (reason !== null) omitted.set(file.path, reason);
  }
  let room = FILES_MAX_BYTES;
  for (const [path, uses] of Map.groupBy(all, (file) => file.path)) {
    if (omitted.has(path)) continue;
    // A script needs only the type from package.json, but a plan that names the file needs all of it.
    const excerpt = uses.every((use) => use.text !== undefined) ? uses[0]?.text : undefined;
    const text = excerpt ?? readText(path, room);
    if (text === null) omitted.set(path, "is binary or too large");
    else if (text.search(PRIVATE_KEY) >= 0) omitted.set(path, "holds a private key");
    else {
      addSecrets(secretsInFile(path, "", text));
      texts.set(path, text);
      room -= Buffer.byteLength(text);
    }
  }
  return { texts, omitted };
}

/** Null if the file is binary or too large. */
function readText(path: string, maxBytes: number): string | null {
  if (statSync(path).size > maxBytes) return null;
  const bytes = readFileSync(path);
  return isUtf8(bytes) ? bytes.toString() : null;
}

function filesOfApp(app: App): readonly AppFile[] {
  return filesNamedBy(app)
    .filter(({ written }) => !isAbsolute(written))
    .flatMap(({ path, option }) =>
      [...filesOfPlugin(path)].map((file) => ({
        ...file,
        option: file.path === path ? option : "",
        folders: dirname(relative(app.dir, file.path)).split("/"),
      })),
    );
}

function isInside(folder: string, path: string): boolean {
  return !/^\.\.(\/|$)/.test(relative(folder, path));
}
