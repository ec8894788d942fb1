/**
 * Switches on the failpoints in Go etcd's source. They are comments, which gofail rewrites into code, so the build
 * needs a writable copy of the server's module.
 */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { copyWritable, type Go, type GoBuild, goFor } from "./go-toolchain.ts";
import { modulePathOf } from "./source/go-modules.ts";
import { TargetError } from "./target.ts";

const GOFAIL = "go.etcd.io/gofail";
const GOFAIL_VERSION = "v0.2.0";
const EMBEDDED_RUNTIME = "internal/gofail/runtime";
const COPY = "with-failpoints";

/** Makes the build in `work` use a copy of `module` with failpoints. Resolves with the folder of that copy. */
export async function copyWithFailpoints(module: string, work: string, go: Go): Promise<string> {
  await go("mod", "download", module);
  const copy = join(work, COPY);
  copyWritable(await folderOf(module, go), copy);
  await enableFailpoints(copy, go);
  await go("mod", "edit", `-replace=${module}=./${COPY}`);
  return copy;
}

/** Rewrites the Go files below `folder`. Rejects as `go` does, and with `TargetError` if none has a failpoint. */
export async function enableFailpoints(folder: string, go: Go): Promise<void> {
  const files = filesWithFailpoints(folder);
  await go("get", `${GOFAIL}@${GOFAIL_VERSION}`);
  await go("run", "-mod=mod", GOFAIL, "enable", ...files);
}

/**
 * Like `enableFailpoints`, for a module that `go get` cannot change, because its dependencies are vendored or those of
 * a workspace. gofail's runtime, which imports only the standard library, becomes a package of the module instead.
 * gofail itself is built in the new folder `scratch`.
 */
export async function embedFailpoints(build: GoBuild, scratch: string): Promise<void> {
  const { folder } = build;
  mkdirSync(scratch);
  const go = goFor({ ...build, folder: scratch, workspace: "off" });
  await go("mod", "init", "faultline/gofail");
  await enableFailpoints(folder, go);
  copyWritable(join(await folderOf(GOFAIL, go), "runtime"), join(folder, EMBEDDED_RUNTIME));
  const embedded = `"${modulePathOf(folder)}/${EMBEDDED_RUNTIME}"`;
  for (const file of ownFiles(folder, ".fail.go"))
    writeFileSync(file, readFileSync(file, "utf8").replace(`"${GOFAIL}/runtime"`, embedded));
}

async function folderOf(module: string, go: Go): Promise<string> {
  return (await go("list", "-mod=mod", "-m", "-f", "{{.Dir}}", module)).trim();
}

function filesWithFailpoints(folder: string): readonly string[] {
  const files = ownFiles(folder, ".go").filter((file) => readFileSync(file, "utf8").includes("// gofail:"));
  // Without arguments, gofail would rewrite the working directory, and the build would succeed without failpoints.
  if (files.length === 0) throw new TargetError("the source of this etcd has no failpoints");
  return files;
}

/** The files of the module in `folder` whose names end in `suffix`, without those of vendored dependencies. */
function ownFiles(folder: string, suffix: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith(suffix))
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((file) => !file.startsWith(join(folder, "vendor/")));
}
