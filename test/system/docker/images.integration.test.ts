/** The server image's lock file, build context and Dockerfile. Needs no engine. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { PROGRAMS } from "../../../src/bundle/run.ts";
import { contextFiles } from "../../../src/harness/runtimes/docker/images/images.ts";
import { packTar, streamTar } from "../../../src/harness/runtimes/docker/images/tar.ts";
import fc from "../../support/fast-check.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { wantedLock } from "./server-lock.ts";

const BUILT = join(import.meta.dirname, "..", "..", "..");
const IMPORT = /(?:^|\n)(?:import|export)\s[^;]*?from\s+["']([^"']+)["']|\bimport\(\s*["']([^"']+)["']\s*\)/g;
const DOCKERFILE = readFileSync("docker/Dockerfile", "utf8");
const folder = temporaryFolder();

test("the locked versions of the server's image are those of package-lock.json", () => {
  const held = readFileSync("docker/server/npm-shrinkwrap.json", "utf8");
  assert.equal(held, wantedLock(), "run npm run program -- system/docker/server-lock");
  assert.doesNotMatch(held, /"resolved"/, "a lock names no registry");
  const versions = (path: string): Record<string, string> => {
    const { dependencies, optionalDependencies = {} } = JSON.parse(readFileSync(path, "utf8"));
    return { ...dependencies, ...optionalDependencies };
  };
  const ours = versions("package.json");
  for (const [name, version] of Object.entries(versions("docker/server/package.json")))
    assert.equal(version, ours[name], name);
});

test("the image holds every file and package that its programs import", () => {
  const names = new Set(contextFiles(DOCKERFILE, ".", BUILT).map((file) => file.name));
  const packages = JSON.parse(readFileSync("docker/server/package.json", "utf8")).dependencies as object;
  const packageOf = (name: string): string => name.split("/", name.startsWith("@") ? 2 : 1).join("/");
  const seen = new Set<string>();
  const missing: string[] = [];
  const visit = (file: string): void => {
    if (seen.has(file)) return;
    seen.add(file);
    if (!names.has(file)) missing.push(file);
    const text = readFileSync(join(BUILT, file.slice("dist/".length)), "utf8");
    for (const match of text.matchAll(IMPORT)) {
      const imported = (match[1] ?? match[2]) as string;
      if (imported.startsWith(".")) visit(join(dirname(file), imported));
      else if (
        !imported.startsWith("node:") &&
        !builtinModules.includes(imported) &&
        !(packageOf(imported) in packages)
      )
        missing.push(`${imported}, which ${file} imports`);
    }
  };
  for (const program of ["etcd", "etcdctl", "mutants", "toxiproxy"]) visit(`dist/src/${program}/main.js`);
  visit("dist/src/toxiproxy/alarm-worker.js");
  for (const program of PROGRAMS.filter((name) => name !== "faultline")) {
    visit(`dist/src/${program}/entry.js`);
    assert.ok(names.has(`dist/src/bundle/${program}.bundle.js`), program);
  }
  assert.ok(seen.size > 50, `followed imports (${seen.size})`);
  assert.deepEqual(missing, []);
});

test("the Dockerfile needs nothing that the classic builder and a base of busybox and node lack", () => {
  assert.doesNotMatch(DOCKERFILE, /^# *syntax|--mount|--chmod|--link|<<|apt|curl|bash/m);
  const users = [...DOCKERFILE.matchAll(/^USER (.*)$/gm)].map(([, user]) => user);
  assert.deepEqual(users, ["node", "root"], "only the drop-in replacement for etcd's image runs as root");
  assert.equal(DOCKERFILE.match(/^HEALTHCHECK /gm)?.length, 2);
});

test("the server's lock file enters the image under the only name that npm 12 reads", () => {
  assert.match(DOCKERFILE, /^COPY docker\/server\/npm-shrinkwrap\.json package-lock\.json\nRUN npm ci /m);
});

test("a streamed file is packed whole, and an error in reading it fails the stream", async () => {
  const path = join(folder, "backup");
  const bytes = Buffer.alloc(300_001, "faultline");
  writeFileSync(path, bytes);
  const packed = await packTar([{ name: "b", bytes, executable: false }]);
  assert.deepEqual(await buffer(await streamTar("b", path)), packed);
  await assert.rejects(buffer(await streamTar("b", folder)), { code: "EISDIR" });
});

test("an archive unpacks to what was packed", { skip: existsSync("/bin/tar") ? false : "no tar here" }, async () => {
  const name = fc
    .array(fc.stringMatching(/^[a-z0-9_-]{1,60}$/, { size: "max" }), { minLength: 1, maxLength: 4 })
    .map((parts) => `f/${parts.join("/")}.x`);
  const file = fc.record({ name, bytes: fc.uint8Array({ maxLength: 1600 }), executable: fc.boolean() });
  await fc.assert(
    fc.property(fc.uniqueArray(file, { maxLength: 8, selector: (each) => each.name }), async (files) => {
      const packed = await packTar(files);
      assert.deepEqual(await packTar([...files].reverse()), packed, "the order does not matter");
      rmSync(join(folder, "f"), { recursive: true, force: true });
      const unpacked = spawnSync("/bin/tar", ["-xf", "-"], { cwd: folder, input: packed, encoding: "utf8" });
      assert.deepEqual([unpacked.status, unpacked.stderr], [0, ""]);
      for (const { name: path, bytes, executable } of files) {
        assert.deepEqual(new Uint8Array(readFileSync(join(folder, path))), bytes);
        assert.equal((statSync(join(folder, path)).mode & 0o100) !== 0, executable);
      }
    }),
    { numRuns: 20 },
  );
});
