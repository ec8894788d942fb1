/** Compiles one project with every case against the built declarations, and tests the messages about each file. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { filesUnder } from "../../src/bundle/files.ts";
import { fileKindsOf } from "../../src/harness/plan/file-kind.ts";
import { writeDocumentedFiles } from "../docs/files.ts";
import { temporaryFolder } from "../support/resources.ts";
import { MISTAKES, PRELUDE, VALID } from "./type-cases.ts";

const project = temporaryFolder();
// Through a link to the package, the compiler could name a type that the package does not export.
for (const file of ["package.json", ...filesUnder(".", "dist/src").filter((path) => path.endsWith(".d.ts"))])
  cpSync(file, join(project, "node_modules/faultline", file));
symlinkSync(resolve("node_modules/zod"), join(project, "node_modules/zod"));

writeFileSync(join(project, "package.json"), '{ "type": "module" }');

const files: string[] = [];
function add(code: string): string {
  const file = `case-${files.length}.mts`;
  writeFileSync(join(project, file), PRELUDE + code);
  files.push(file);
  return file;
}

const valid = Object.entries(VALID).map(([name, code]) => ({ name, file: add(code) }));
const mistakes = Object.entries(MISTAKES).map(([name, cases]) => ({
  name,
  cases: cases.map(([code, message]) => ({ code, message, file: add(code.replace("«", "")) })),
}));
const shipped = filesUnder(".", "workloads")
  .filter((path) => path.endsWith(".yaml") && !path.includes("/node_modules/"))
  .map((path) => ({ path, plan: parse(readFileSync(path, "utf8"), { merge: true }) }))
  .filter(({ plan }) => fileKindsOf(plan).includes("plan"))
  .map(({ path, plan }) => {
    const literal = JSON.stringify(plan);
    return { path, file: add(`run(${literal});\nconst a: PlanInput = ${literal};\nconst b = ${literal};\nrun(b);`) };
  });

// The manual's JavaScript tests are compiled as TypeScript. Its plugin has no annotations, so it gets a declaration.
const documented = writeDocumentedFiles(project).filter((name) => name.endsWith(".test.mjs"));
const examples = documented.map((name) => {
  const file = `case-${name.replace(/mjs$/, "mts")}`;
  renameSync(join(project, name), join(project, file));
  files.push(file);
  return file;
});
writeFileSync(
  join(project, "counter.d.mts"),
  'declare const plugin: import("faultline").Plugin; export default plugin;',
);

/** Returns the compiler's messages, each with its indented lines. */
function compile(flags: string, sources: readonly string[]): string[] {
  const args = `${flags} --noEmit --module nodenext --target es2025 --pretty false --types node`.split(" ");
  const { stdout, error } = spawnSync(
    resolve("node_modules/.bin/tsc"),
    [...args, "--typeRoots", resolve("node_modules/@types"), ...sources],
    { cwd: project, encoding: "utf8", maxBuffer: 1 << 26 },
  );
  assert.ifError(error);
  return stdout.split(/\n(?! )/).filter((message) => message !== "");
}

const messages = compile("--strict --exactOptionalPropertyTypes", files);
const messagesOf = (file: string): string[] => messages.filter((message) => message.startsWith(`${file}(`));

test("the declarations themselves have no errors", () => {
  assert.deepEqual(
    messages.filter((message) => !message.startsWith("case-")),
    [],
  );
});

for (const { name, file } of valid) test(`the types accept ${name}`, () => assert.deepEqual(messagesOf(file), []));

// The compiler looks at the declarations that it would emit only in a project without other errors.
test("the same code compiles in a project that is not strict, and that emits declarations", () => {
  assert.deepEqual(
    compile(
      "--strict false --skipLibCheck --declaration",
      valid.map(({ file }) => file),
    ),
    [],
  );
});

for (const { name, cases } of mistakes)
  test(`the types reject ${name}, with one message at its place`, () => {
    for (const { code, message, file } of cases) {
      const found = messagesOf(file);
      const place = `${file}(${PRELUDE.split("\n").length},${code.indexOf("«") + 1})`;
      assert.deepEqual(
        found.map((one) => one.slice(0, one.indexOf(":"))),
        [place],
        `${code}\n${found.join("\n")}`,
      );
      assert.match(found[0] as string, message, `${code}\n${found[0]}`);
    }
  });

test("every shipped plan compiles as an argument, with an annotation, and from a variable", () => {
  assert.ok(shipped.length > 90, `only ${shipped.length} plans`);
  assert.deepEqual(
    shipped.flatMap(({ path, file }) => messagesOf(file).map((message) => `${path}: ${message}`)),
    [],
  );
});

test("the manual's tests in JavaScript compile", () => {
  assert.ok(examples.length > 0);
  assert.deepEqual(examples.flatMap(messagesOf), []);
});

test("the declarations have the schema's descriptions as comments", () => {
  const { properties } = JSON.parse(readFileSync("dist/src/schemas/plan.json", "utf8"));
  const { description } = properties.faults.items.properties.partition.properties.isolate;
  assert.ok(
    readFileSync("dist/src/library/plan-input.d.ts", "utf8").includes(`/** ${description} */\n  readonly isolate:`),
  );
});
