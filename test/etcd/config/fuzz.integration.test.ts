/**
 * Tests that random and extreme flags and configuration files yield a configuration or a one-line error, never a crash.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { type ConfigResult, parseConfig } from "../../../src/etcd/config/config.ts";
import { parseConfigFile } from "../../../src/etcd/config/file.ts";
import { variableOf } from "../../../src/etcd/config/flags.ts";
import { SECTIONS, TABLE } from "../../../src/etcd/config/table.ts";
import fc from "../../support/fast-check.ts";

const MAIN = join(import.meta.dirname, "../../../src/etcd/main.js");
const WORDS =
  `0 1 -1 1e400 99999999999999999999999 true no 1h 1.5s , = : * % \n \0 " ' é __proto__ constructor jwt, simple
  sign-method=HS256 ttl= http:// https:// unix: 127.0.0.1 localhost [::1] [ ] :2380 :0 default= TLS1.3 TLS_ WITH_ AllBeta
  { } {"maxsize": null revision existing`.split(/ +/);
const text = fc.array(fc.constantFrom(...WORDS), { maxLength: 4 }).map((words) => words.join(""));
const flag = fc.constantFrom(...Object.keys(TABLE));

function assertClear(result: ConfigResult): void {
  if (result.kind === "error") assert.match(result.message, /^[^\n\r]+$/);
}

test("any flags and environment", async () => {
  const settings = fc.array(fc.tuple(flag, text), { maxLength: 3 });
  const secure = [
    "--listen-peer-urls=https://127.0.0.1:1",
    "--peer-auto-tls",
    "--enable-log-rotation",
    "--log-outputs=f",
  ];
  await fc.assert(
    fc.property(settings, settings, fc.subarray(secure), (commandLine, inEnvironment, more) => {
      const environment = Object.fromEntries(inEnvironment.map(([name, value]) => [variableOf(name), value]));
      assertClear(parseConfig([...more, ...commandLine.map(([name, value]) => `--${name}=${value}`)], environment));
    }),
    { numRuns: 2_000 },
  );
});

test("any configuration file", async () => {
  const sectionKeys = [...SECTIONS].flatMap(([heading, keys]) => [heading, ...[...keys.keys()].join(".").split(".")]);
  const key = fc.oneof(
    flag,
    fc.constantFrom("<<", "? ", "*a ", "__proto__", "---\n", "%YAML 1.1\n---\n", ...sectionKeys),
  );
  const syntax = fc.constantFrom(
    "",
    "",
    "&a ",
    "*a",
    "&a [*a]",
    "- ",
    "|\n",
    "!!binary ",
    "!!set ",
    "!!omap ",
    "!x ",
    "\t",
  );
  const line = fc.tuple(fc.constantFrom("", "", "  "), key, fc.constant(": "), syntax, text);
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 4 }), (lines) => {
      assertClear(parseConfigFile(lines.map((parts) => parts.join("")).join("\n"), "f"));
    }),
    { numRuns: 2_000 },
  );
});

test("a file above the size limit is refused before it is read whole", () => {
  const { status, stderr } = spawnSync(process.execPath, [MAIN, "--config-file=/dev/zero"], { encoding: "utf8" });
  assert.deepEqual([status, stderr], [64, "etcd-ts: --config-file /dev/zero: more than 256 KiB\n"]);
});

test("repeated flags and URLs take linear time", () => {
  // Copying the list for each repetition would take minutes on this input.
  const repeated = Array.from({ length: 300_000 }, () => "--name=a");
  const urls = Array.from({ length: 100_000 }, (_, i) => `a=http://h${i}:1`).join();
  const result = parseConfig([...repeated, `--initial-cluster=${urls}`], {});
  assert.equal(result.kind === "config" && result.config.initialCluster.get("a")?.length, 100_000);
});
