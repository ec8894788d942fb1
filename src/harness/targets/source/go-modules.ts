/**
 * Finds where Go takes the dependencies of a checkout's server from: go.mod, go.work or a vendor folder. A module
 * outside the snapshot is refused, because after an edit there the cache would serve an old build.
 */
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve } from "node:path";
import { TargetError } from "../target.ts";

const WORKSPACE = "go.work";
const MANIFEST = "go.mod";
const VENDOR = "vendor";
const SERVER = "server";
const OWN_BUILD = "build etcd, and use etcd=BINARY";
/** The tokens of go.mod and go.work: a comment, a string, a parenthesis or a word. */
const TOKEN = /\/\/.*|"[^"]*"|`[^`]*`|[()]|(?:(?!\/\/)[^\s()])+/g;

/** The paths that Go reads to build the server or its restore tool, and that git is often told to ignore. */
export const DEPENDENCY_PATHS: readonly string[] = [".", SERVER, "etcdutl"].flatMap((folder) =>
  [WORKSPACE, `${WORKSPACE}.sum`, VENDOR].map((name) => join(folder, name)),
);

interface GoModules {
  /** The folder of the program's module. */
  readonly folder: string;
  /** The value of GOWORK: a path, or "off". */
  readonly workspace: string;
  /** The value of `-mod`. */
  readonly mode: "mod" | "readonly" | "vendor";
  /** The vendor folders that Go does not use for the program, relative to the checkout. */
  readonly unusedVendors: readonly string[];
}

/** What the user's GOWORK and GOFLAGS have not switched off. */
interface Allowed {
  readonly workspace: boolean;
  readonly vendor: boolean;
}

/**
 * `checkout` is an extracted snapshot, and `program` the folder of a main package, which since 3.5 is a module of its
 * own. Throws `TargetError` if it lacks a module, and system errors.
 */
export function goModulesOf(checkout: string, allowed: Allowed, program: string = SERVER): GoModules {
  const root = realpathSync(checkout);
  const marker = program === SERVER ? "main.go" : MANIFEST;
  const folder = existsSync(join(root, program, marker)) ? join(root, program) : root;
  if (!existsSync(join(folder, MANIFEST)))
    throw new TargetError("this etcd has no go.mod, so it is too old to be built here");
  const present = (name: string): readonly string[] =>
    [...new Set([folder, root])].map((parent) => join(parent, name)).filter((path) => existsSync(path));
  const [workspace] = allowed.workspace ? present(WORKSPACE) : [];
  const vendors = present(VENDOR);
  const vendor = allowed.vendor
    ? vendors.find((path) => isVendorOf(workspace ?? join(folder, MANIFEST), path))
    : undefined;
  for (const path of [workspace, vendor])
    if (path !== undefined && !isWithin(root, realpathSync(path)))
      throw new TargetError(`${relative(root, path)} is a link out of the repository: copy it in, or ${OWN_BUILD}`);
  // The replacements of all modules of a workspace apply to each of them.
  const modules = workspace === undefined ? [folder] : usedModules(workspace, root);
  for (const file of [workspace ?? [], modules.map((module) => join(module, MANIFEST))].flat())
    for (const path of localReplacements(file)) confinedModule(file, path, root);
  // Go refuses -mod=mod in a workspace.
  const downloading = workspace === undefined ? "mod" : "readonly";
  return {
    folder,
    workspace: workspace ?? "off",
    mode: vendor === undefined ? downloading : "vendor",
    unusedVendors: vendors.filter((path) => path !== vendor).map((path) => relative(root, path)),
  };
}

/**
 * Throws `TargetError` if Go would build the working tree in a workspace that a snapshot lacks: that of a parent
 * folder, or the one that `configured`, the user's GOWORK, names.
 */
export function refuseOuterWorkspace(repository: string, configured = ""): void {
  const root = realpathSync(repository);
  const nearest = nearestWorkspace(join(root, SERVER));
  const file = isAbsolute(configured) ? configured : nearest;
  if (file === null || !existsSync(file)) return;
  if (nearest !== null && isWithin(root, nearest) && realpathSync(file) === realpathSync(nearest)) return;
  const modules = directives(file, "use").map(([path = ""]) => resolve(dirname(file), path));
  if (modules.some((module) => existsSync(module) && isWithin(root, realpathSync(module))))
    throw new TargetError(
      `Go builds this checkout with ${file}, which is not the repository's go.work: set GOWORK=off to test without it, or ${OWN_BUILD}`,
    );
}

/** The import path of the module in `folder`. */
export function modulePathOf(folder: string): string {
  return directives(join(folder, MANIFEST), "module")[0]?.[0] ?? "";
}

function nearestWorkspace(folder: string): string | null {
  if (existsSync(join(folder, WORKSPACE))) return join(folder, WORKSPACE);
  return dirname(folder) === folder ? null : nearestWorkspace(dirname(folder));
}

/** A workspace uses only what `go work vendor` wrote beside its file, and a module only what `go mod vendor` did. */
function isVendorOf(file: string, vendor: string): boolean {
  const list = join(vendor, "modules.txt");
  if (dirname(vendor) !== dirname(file) || !existsSync(list)) return false;
  return readFileSync(list, "utf8").startsWith("## workspace") === file.endsWith(WORKSPACE);
}

function usedModules(workspace: string, root: string): readonly string[] {
  return directives(workspace, "use").map(([path = ""]) => {
    const module = confinedModule(workspace, path, root);
    if (existsSync(join(module, MANIFEST))) return module;
    throw new TargetError(
      `${relative(root, workspace)} uses ${path}, which is missing, ignored by git or a repository of its own: add its files, or ${OWN_BUILD}`,
    );
  });
}

function localReplacements(file: string): readonly string[] {
  return directives(file, "replace")
    .map((words) => words[words.indexOf("=>") + 1] ?? "")
    .filter((path) => /^[./]/.test(path));
}

/** The folder that `path` in `file` names. Throws `TargetError` if that is not below `root`. */
function confinedModule(file: string, path: string, root: string): string {
  const module = resolve(dirname(file), path);
  if (isWithin(root, existsSync(module) ? realpathSync(module) : module)) return module;
  const why = isAbsolute(path) ? "outside the repository, or not a relative path" : "outside the repository";
  throw new TargetError(`${relative(root, file)} uses ${path}, which is ${why}: ${OWN_BUILD}`);
}

/** The arguments of each directive `verb` of a go.mod or a go.work, whether it stands alone or in a block. */
function directives(file: string, verb: string): readonly (readonly string[])[] {
  const found: string[][] = [];
  let block: readonly string[] = [];
  for (const line of readFileSync(file, "utf8").split("\n")) {
    const tokens = (line.match(TOKEN) ?? []).filter((token) => !token.startsWith("//"));
    const [first, ...words] = [...block, ...tokens];
    if (tokens.at(-1) === ")") block = [];
    else if (tokens.at(-1) === "(") block = tokens.slice(0, 1);
    else if (first === verb && words.length > 0) found.push(words.map((word) => word.replace(/^["`](.*).$/, "$1")));
  }
  return found;
}

function isWithin(root: string, path: string): boolean {
  return `${path}/`.startsWith(`${root}/`);
}
