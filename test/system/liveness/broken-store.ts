/** Runs a plan of `suite release` on a store with one shape of request broken. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type CommandResult, faultline } from "../../support/faultline.ts";
import { type Breakage, SHAPES } from "./breakages.ts";

/** Writes a package for `--target ts=DIR` into `folder`, and returns the path of its server. */
export function writeBrokenPackage(folder: string, breakage: Breakage | null): string {
  const main = join(folder, "dist", "src", "etcd", "main.js");
  mkdirSync(join(main, ".."), { recursive: true });
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "faultline", version: "0.0.0", type: "module" }));
  const server = JSON.stringify(new URL("./broken-server.js", import.meta.url).href);
  writeFileSync(main, `import { serveBroken } from ${server};\nserveBroken(${JSON.stringify(breakage)});\n`);
  return main;
}

export async function runOnBroken(breakage: Breakage, ...flags: readonly string[]): Promise<CommandResult> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-broken-"));
  try {
    writeBrokenPackage(folder, breakage);
    const [, , plan] = SHAPES[breakage.shape];
    return await faultline("run", plan, "--target", `ts=${folder}`, "--out", join(folder, "reports"), ...flags);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
