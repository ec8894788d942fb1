/**
 * A preload that makes Linux look like macOS to this project's code, so that its paths for macOS run without a Mac:
 *
 *   NODE_OPTIONS="--import $PWD/dist/test/support/as-macos.js" node dist/test/run.js unit
 *
 * It imitates the platform's name, the absence of Linux's special files, and two programs. The kernel, the file system
 * and `ps` are still those of Linux.
 */
import childProcess from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const LINUX_ONLY = ["/proc/", "/sys/", "/dev/shm/", "/dev/full/"];
const PATH_FUNCTIONS = ["access", "exists", "lstat", "open", "opendir", "readdir", "readFile", "readlink", "stat"];

const PROGRAM_OUTPUTS = new Map([
  ["/sbin/mount", "/dev/disk3s1 on / (apfs, local, journaled)"],
  ["/usr/sbin/sysctl", "6F1C1B0E-3A52-4D7B-9C84-2E5D7A90B1C3"],
]);

/** Node, packages and the server's bundles must know the real platform, because they choose native code by it. */
const LOADS_NATIVE_CODE = /\bnode:|\/node_modules\/|\/src\/bundle\//;

function disguisePlatform(): void {
  const actual = process.platform;
  const get = (): string => {
    const trace = { stack: "" };
    Error.captureStackTrace(trace, get);
    const [, caller] = trace.stack.split("\n");
    return caller === undefined || LOADS_NATIVE_CODE.test(caller) ? actual : "darwin";
  };
  Object.defineProperty(process, "platform", { get });
}

function rewriteArguments(owner: object, name: string, rewrite: (args: unknown[]) => unknown[]): void {
  const original = Reflect.get(owner, name);
  if (original === undefined) return;
  const apply = (_target: unknown, self: unknown, args: unknown[]) => Reflect.apply(original, self, rewrite(args));
  Reflect.set(owner, name, new Proxy(original, { apply }));
}

function hideLinuxFile([path, ...rest]: unknown[]): unknown[] {
  const isHidden = typeof path === "string" && LINUX_ONLY.some((prefix) => `${path}/`.startsWith(prefix));
  return [isHidden ? `/not-on-macos${path}` : path, ...rest];
}

function imitateProgram([program, ...rest]: unknown[]): unknown[] {
  const output = PROGRAM_OUTPUTS.get(String(program));
  if (output === undefined) return [program, ...rest];
  return ["/bin/echo", [output], ...rest.filter((argument) => !Array.isArray(argument))];
}

disguisePlatform();
for (const name of PATH_FUNCTIONS) {
  rewriteArguments(fs, name, hideLinuxFile);
  rewriteArguments(fs, `${name}Sync`, hideLinuxFile);
  rewriteArguments(fs.promises, name, hideLinuxFile);
}
for (const name of ["execFileSync", "spawnSync"]) rewriteArguments(childProcess, name, imitateProgram);
syncBuiltinESMExports();
