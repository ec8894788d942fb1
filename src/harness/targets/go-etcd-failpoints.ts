/**
 * Switches on the failpoints in Go etcd's source. They are comments, which gofail rewrites into code, so the build
 * needs a writable copy of the server's module.
 */
import { chmodSync, copyFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { TargetError } from "./target.ts";

const GOFAIL = "go.etcd.io/gofail";
const GOFAIL_VERSION = "v0.2.0";
const COPY = "with-failpoints";

/** Runs `go` in the folder of the build, and resolves with its stdout. */
export type Go = (...args: readonly string[]) => Promise<string>;

/** Makes the build in `work` use a copy of `module` with failpoints. Resolves with the folder of that copy. */
export async function enableFailpoints(module: string, work: string, go: Go): Promise<string> {
  await go("get", `${GOFAIL}@${GOFAIL_VERSION}`);
  await go("mod", "download", module);
  const original = (await go("list", "-mod=mod", "-m", "-f", "{{.Dir}}", module)).trim();
  const copy = join(work, COPY);
  const files = copyTree(original, copy).filter(
    (file) => file.endsWith(".go") && readFileSync(file, "utf8").includes("// gofail:"),
  );
  // Without arguments, gofail would rewrite the working directory, and the build would succeed without failpoints.
  if (files.length === 0) throw new TargetError(`${original} has no failpoints`);
  await go("run", "-mod=mod", GOFAIL, "enable", ...files);
  await go("mod", "edit", `-replace=${module}=./${COPY}`);
  return copy;
}

/** Copies a folder of Go's read-only module cache without its permissions. Returns the paths of the new files. */
function copyTree(from: string, to: string): readonly string[] {
  mkdirSync(to);
  return readdirSync(from, { withFileTypes: true }).flatMap((entry) => {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) return copyTree(source, target);
    copyFileSync(source, target);
    chmodSync(target, 0o644);
    return [target];
  });
}
