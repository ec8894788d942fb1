/**
 * Runs correct and broken stores on bad runners. Exits with 1 if a correct store fails, or a broken one passes.
 *   npm run program -- system/bad-runners [--only PATTERN | --short] [--list] [--target TARGET] [--seed N] [--out DIR]
 * `--only` selects the cases whose name, such as "run locks ts freeze-5s", matches a regular expression. `--target`
 * (default: etcd) is the correct store besides etcd-ts. A case that ends wrongly keeps its folder under `--out`.
 * Needs Linux and strace. As root, it also needs a checkout and a Node that other users can read. The cases with a
 * CPU quota need root and writable cgroups, and `uncounted-quota` needs an otherwise idle machine.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { allCases } from "./cases.ts";
import { whyNoQuota } from "./quota.ts";
import { runOn } from "./runners.ts";

const SHORT = "^run kv .* freeze-5s$";

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "" },
    short: { type: "boolean", default: false },
    list: { type: "boolean", default: false },
    target: { type: "string", default: "etcd" },
    seed: { type: "string", default: "1" },
    out: { type: "string", default: tmpdir() },
  },
});
const pattern = new RegExp(values.short ? SHORT : values.only);
const cases = allCases(values.target).filter(({ name }) => pattern.test(name));
if (cases.length === 0) throw new Error(`no case matches ${pattern}`);

const interrupt = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(signal, () => interrupt.abort());

if (values.list) console.log(cases.map(({ name }) => name).join("\n"));
else
  for (const { name, runner, prepare, exitCodes, says } of cases) {
    interrupt.signal.throwIfAborted();
    const obstacle = runner.quota === undefined ? null : whyNoQuota();
    if (obstacle !== null) {
      console.log(`SKIPPED: ${name}, which ${obstacle}`);
      continue;
    }
    const folder = mkdtempSync(resolve(values.out, "faultline-bad-runner-"));
    const startMs = performance.now();
    const args = [...prepare(folder), "--seed", values.seed];
    const code = await runOn(runner, args, folder, interrupt.signal).catch((error) => `none (${error.message})`);
    const linesOf = (file: string): string[] => readFileSync(join(folder, file), "utf8").trim().split("\n");
    const seconds = Math.round((performance.now() - startMs) / 1000);
    console.log(`${name}: exit code ${code} after ${seconds} s: ${linesOf("stdout")[0] || linesOf("stderr").at(-1)}`);
    const output = linesOf("stdout").join(" ").replace(/\s+/g, " ");
    if (exitCodes.includes(code) && (says?.test(output) ?? true)) rmSync(folder, { recursive: true });
    else {
      console.log(`  WRONG: expected ${exitCodes.join(" or ")}${says ? ` and ${says}` : ""}; see ${folder}`);
      console.log(
        `  again: npm run program -- system/bad-runners --target ${values.target} --seed ${values.seed} --only '${name}'`,
      );
      process.exitCode = 1;
    }
  }
