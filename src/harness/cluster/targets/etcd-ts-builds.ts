/** Other builds of etcd-ts: of another checkout or installed package of faultline, and of this one, broken on purpose. */
import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { CommandFailure, type CommandOptions, runCommand } from "../../host/exec.ts";
import { buildText } from "../../model/build.ts";
import { MUTANTS_MAIN, type Program, TargetError } from "./command-line.ts";
import { packageIdentity } from "./package-identity.ts";

const ASK_LIMIT_MS = 20_000;

type Server = Extract<Program, { kind: "ts" }>;
type AskOptions = Pick<CommandOptions, "environment" | "signal">;

export function mutantProgram(name: string): Server {
  return {
    kind: "ts",
    build: { script: [MUTANTS_MAIN, name], label: `etcd-ts broken on purpose (${name})` },
  };
}

/**
 * The server of the package in `directory`: a checkout that was built, or `node_modules/faultline`. It is started once to say its
 * version, so that what it lacks is known now. Rejects with TargetError.
 */
export async function findServer(directory: string, options: AskOptions): Promise<Server> {
  const root = resolve(directory);
  checkPackage(root);
  const main = join(root, "dist", "src", "etcd", "main.js");
  if (!existsSync(main)) throw new TargetError(`${root} is not built: run npm ci && npm run build there`);
  try {
    await runCommand([process.execPath, main, "--version"], { ...options, timeoutMs: ASK_LIMIT_MS });
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    throw new TargetError(
      `the etcd-ts in ${root} does not start: ${reasonOf(error)}; run npm ci && npm run build there`,
    );
  }
  const identity = await packageIdentity(root, options);
  return { kind: "ts", build: { script: [main], label: `etcd-ts ${buildText(identity)}`, identity } };
}

function checkPackage(root: string): void {
  const installed = join(root, "node_modules", "faultline");
  const hint = existsSync(installed)
    ? `write ts=${installed}`
    : "a folder is wanted that holds faultline, a checkout or an installed package";
  let about: { readonly name?: unknown } | null;
  try {
    about = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = code === "ENOENT" ? (existsSync(root) ? "has no package.json" : "does not exist") : message;
    throw new TargetError(`${root} ${why}: ${hint}`);
  }
  if (about?.name === "faultline") return;
  throw new TargetError(`${root} holds ${String(about?.name ?? "no package")}, not faultline: ${hint}`);
}

/** Node says where and what before the error itself, and its own version after it. */
function reasonOf({ stderr: said, message }: CommandFailure): string {
  return /^\w*Error\b.*$/m.exec(said)?.[0] ?? message;
}
