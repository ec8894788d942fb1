/** Runs a broken store under the plan that must expose it. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type CommandResult, faultline } from "../../support/faultline.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { AILMENTS, type Ailment } from "./ailments.ts";
import { ADDED_LOAD, type Breakage, SHAPES } from "./breakages.ts";

export function nameOf(breakage: Breakage | Ailment): string {
  return typeof breakage === "string" ? breakage : `${breakage.shape} ${breakage.how} ${breakage.from}`;
}

export function planOf(breakage: Breakage | Ailment): string {
  return typeof breakage === "string" ? AILMENTS[breakage].plan : SHAPES[breakage.shape][2];
}

/** Writes a package for `--target ts=DIR` into `folder`, and returns the path of its server. */
export function writeBrokenPackage(folder: string, breakage: Breakage | Ailment | null): string {
  const main = join(folder, "dist", "src", "etcd", "main.js");
  mkdirSync(join(main, ".."), { recursive: true });
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "faultline", version: "0.0.0", type: "module" }));
  const [file, serve] =
    typeof breakage === "string" ? ["./ailments.js", "serveAiling"] : ["./broken-server.js", "serveBroken"];
  const server = JSON.stringify(new URL(file, import.meta.url).href);
  writeFileSync(main, `import { ${serve} } from ${server};\n${serve}(${JSON.stringify(breakage)});\n`);
  return main;
}

export async function runOnBroken(breakage: Breakage | Ailment, ...flags: readonly string[]): Promise<CommandResult> {
  const folder = temporaryFolder();
  try {
    writeBrokenPackage(folder, breakage);
    const plan = planOf(breakage);
    const added = typeof breakage === "string" ? undefined : ADDED_LOAD[breakage.shape];
    const all = added === undefined ? flags : ["--set", added, ...flags];
    return await faultline("run", plan, "--target", `ts=${folder}`, "--out", join(folder, "reports"), ...all);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
