/** Tests that `bench/interfaces` leaves out no interface, and which growth it marks. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { programFor } from "../../../src/commands/program.ts";
import { run } from "../../../src/etcdctl/program.ts";
import { COMMANDS } from "../../docs/command-reference.ts";
import { entryOf } from "./case.ts";
import { CASES, UNTIMED } from "./catalogue.ts";
import { FACTOR, GROWTH_MAX, growthOf } from "./growth.ts";

/** The commands in the help of etcdctl-ts. A group such as `lease` counts as one. */
async function etcdctlCommands(): Promise<readonly string[]> {
  let help = "";
  await run(["--help"], { name: "etcdctl", out: (text) => (help += text) });
  return help.split("\nCommands:\n")[1].match(/(?<=^ {2})[\w-]+/gm);
}

async function entries(): Promise<readonly string[]> {
  const { bin, exports } = JSON.parse(readFileSync("package.json", "utf8"));
  const stubs = (await programFor([], () => undefined)).commands.map((command) => command.name());
  const found = [
    ...Object.keys(bin),
    ...[...stubs, ...COMMANDS.keys()].map((name) => `faultline ${name}`),
    ...(await etcdctlCommands()).map((name) => `etcdctl-ts ${name}`),
  ];
  for (const [path, file] of Object.entries(exports)) {
    const module = file.default ?? file;
    if (!module.endsWith(".js")) continue;
    found.push(`library import faultline${path.slice(1)}`);
    for (const [name, value] of Object.entries(await import(`faultline${path.slice(1)}`)))
      if (typeof value === "function" && !(value.prototype instanceof Error)) found.push(`library ${name}`);
  }
  return found;
}

test("every command and every function of the library has a case, or a reason for having none", async () => {
  const all = await entries();
  const listed = [...CASES.map(entryOf), ...Object.keys(UNTIMED)];
  const isListed = (entry: string): boolean => listed.some((one) => `${one} `.startsWith(`${entry} `));
  assert.deepEqual(
    all.filter((entry) => !isListed(entry)),
    [],
  );
  assert.deepEqual(
    Object.keys(UNTIMED).filter((entry) => !all.includes(entry)),
    [],
  );
});

test("growth leaves out the fixed cost, and counts only beyond the noise", () => {
  const linear = growthOf(1, 2, 11);
  assert.deepEqual([linear.ratio, linear.isLowerBound, linear.atLeast < FACTOR], [10, false, true]);
  // With the fixed cost, this quadratic work would seem to grow 12 times.
  const quadratic = growthOf(1, 1.125, 13.5);
  assert.deepEqual([quadratic.ratio, quadratic.atLeast > GROWTH_MAX], [100, true]);
  const noisy = growthOf(1, 0.99, 1.5);
  assert.deepEqual([noisy.isLowerBound, noisy.atLeast < FACTOR], [true, true]);
  assert.equal(growthOf(1, 1.01, 1.05).ratio, null);
});
