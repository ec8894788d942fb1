/**
 * Switches on the failpoints in Go etcd's source. They are comments, which gofail rewrites into code, so the build
 * needs a writable copy of the server's module.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { copyWritable, type Go } from "./go-toolchain.ts";
import { TargetError } from "./target.ts";

const GOFAIL = "go.etcd.io/gofail";
const GOFAIL_VERSION = "v0.2.0";
const COPY = "with-failpoints";

/** Makes the build in `work` use a copy of `module` with failpoints. Resolves with the folder of that copy. */
export async function copyWithFailpoints(module: string, work: string, go: Go): Promise<string> {
  await go("mod", "download", module);
  const original = (await go("list", "-mod=mod", "-m", "-f", "{{.Dir}}", module)).trim();
  const copy = join(work, COPY);
  copyWritable(original, copy);
  await enableFailpoints(copy, go);
  await go("mod", "edit", `-replace=${module}=./${COPY}`);
  return copy;
}

/** Rewrites the Go files below `folder`. Rejects as `go` does, and with `TargetError` if none has a failpoint. */
export async function enableFailpoints(folder: string, go: Go): Promise<void> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith(".go"))
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((file) => readFileSync(file, "utf8").includes("// gofail:"));
  // Without arguments, gofail would rewrite the working directory, and the build would succeed without failpoints.
  if (files.length === 0) throw new TargetError("the source of this etcd has no failpoints");
  await go("get", `${GOFAIL}@${GOFAIL_VERSION}`);
  await go("run", "-mod=mod", GOFAIL, "enable", ...files);
}
