/**
 * Tests the npm package: packs it, installs the tarball in an empty project, and runs its programs and client library.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { startWithFixedIds } from "../etcdctl/fixed-ids.ts";
import { SMALL_PLAN } from "../support/faultline.ts";

/** Tests run with the repository root as their working directory. */
const REPOSITORY = process.cwd();
const TEMP_FOLDER: string = mkdtempSync(join(tmpdir(), "faultline-pack-"));
const PROJECT: string = join(TEMP_FOLDER, "project");
after(() => rmSync(TEMP_FOLDER, { recursive: true, force: true }));

/** A program that makes a put, a get, a request that fails with OUT_OF_RANGE, and a transaction. */
const CLIENT_PROGRAM = `
import { EtcdClient } from "faultline/client";
import { compare, op } from "faultline/client/txn";
const client = new EtcdClient({ endpoints: [process.argv[2]] });
const key = new TextEncoder().encode("key");
await client.kv.put({ key, value: new TextEncoder().encode("value") });
const { kvs } = await client.kv.range({ key });
const refused = await client.kv.range({ key, revision: 1000 }).catch((error) => error.code);
const { succeeded, responses } = await client.kv.txn({
  compare: [compare(key, { version: 0 })],
  success: [op.put({ key })],
  failure: [op.range({ key })],
});
const shown = responses[0]?.response?.kind === "responseRange" ? responses[0].response.value.kvs.length : null;
console.log(new TextDecoder().decode(kvs[0]?.value), refused, succeeded, shown);
client.close();
`;

interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function run(folder: string, command: string, ...args: readonly string[]): Promise<Ended> {
  const child = spawn(command, args, {
    cwd: folder,
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, NO_COLOR: "1" },
  });
  let stdout = "";
  let stderr = "";
  child.stdout.on("data", (text: Buffer) => {
    stdout += text.toString();
  });
  child.stderr.on("data", (text: Buffer) => {
    stderr += text.toString();
  });
  return new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code) => resolve({ code, stdout, stderr }));
  });
}

interface Lock {
  readonly name: string;
  readonly lockfileVersion: number;
  readonly requires: boolean;
  readonly packages: Record<string, { readonly dev?: boolean } & Record<string, unknown>>;
}

/**
 * Builds a lock file for a project that depends only on the tarball. It pins this repository's versions, so npm can
 * install everything from its cache.
 */
function projectLock(tarball: string): Lock {
  const lock = JSON.parse(readFileSync(join(REPOSITORY, "package-lock.json"), "utf8")) as Lock;
  const manifest = JSON.parse(readFileSync(join(REPOSITORY, "package.json"), "utf8")) as Record<string, unknown>;
  const { version, bin, dependencies, optionalDependencies, engines } = manifest;
  const others = Object.entries(lock.packages).filter(([path, { dev }]) => path !== "" && dev !== true);
  return {
    name: "project",
    lockfileVersion: 3,
    requires: true,
    packages: {
      "": { name: "project", dependencies: { faultline: tarball } },
      "node_modules/faultline": { version, resolved: tarball, bin, dependencies, optionalDependencies, engines },
      ...Object.fromEntries(others),
    },
  };
}

/** Packs and installs the package. Returns the reason to skip the test if npm is offline, or null on success. */
async function install(): Promise<string | null> {
  mkdirSync(PROJECT);
  // Skip npm's scripts: rebuilding dist/ would remove it while other tests use it.
  const packed = await run(REPOSITORY, "npm", "pack", "--ignore-scripts", "--silent", "--pack-destination", PROJECT);
  assert.equal(packed.code, 0, packed.stderr);
  const tarball = `file:${packed.stdout.trim()}`;
  writeFileSync(
    join(PROJECT, "package.json"),
    JSON.stringify({ name: "project", dependencies: { faultline: tarball } }),
  );
  writeFileSync(join(PROJECT, "package-lock.json"), JSON.stringify(projectLock(tarball)));
  const quiet = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
  const installed = await run(PROJECT, "npm", "ci", ...quiet);
  if (installed.code === 0) return null;
  if (process.env["CI"] === undefined && /ENOTCACHED|EAI_AGAIN|ENOTFOUND|ECONNREFUSED|ETIMEDOUT/.test(installed.stderr))
    return "npm cannot reach a registry and its cache is empty";
  assert.fail(installed.stderr);
}

test("the packed package installs in an empty project, its programs run, and a plan produces a report", async (context) => {
  const skipReason = await install();
  if (skipReason !== null) return context.skip(skipReason);

  await context.test("the package includes the Docker files and no tests", () => {
    const root = join(PROJECT, "node_modules", "faultline");
    const files = ["Dockerfile", "local-base", "compose.yaml", "server/package.json", "server/npm-shrinkwrap.json"];
    for (const file of files) assert.ok(existsSync(join(root, "docker", file)), file);
    assert.deepEqual(readdirSync(join(root, "dist")), ["src"]);
  });

  await context.test("the three programs start", async () => {
    const schema = await run(PROJECT, "npx", "--no-install", "faultline", "schema", "plan");
    assert.equal(schema.code, 0, schema.stderr);
    assert.equal(typeof JSON.parse(schema.stdout), "object");
    const server = await run(PROJECT, "node_modules/.bin/etcd-ts", "--version");
    assert.match(server.stdout, /^etcd Version: /, server.stderr);
    const client = await run(PROJECT, "node_modules/.bin/etcdctl-ts", "version");
    assert.match(client.stdout, /^etcdctl version: /, client.stderr);
  });

  await context.test(
    "faultline/client needs only endpoints, in plain JavaScript and in strict TypeScript",
    async (sub) => {
      const server = await startWithFixedIds(sub, "etcd-ts");
      writeFileSync(join(PROJECT, "plain.mjs"), CLIENT_PROGRAM);
      const plain = await run(PROJECT, process.execPath, "plain.mjs", server.endpoint);
      assert.deepEqual(plain, { code: 0, stdout: "value 11 false 1\n", stderr: "" });
      // Compile as a project would that has no @types/node and does not set skipLibCheck.
      const typed = CLIENT_PROGRAM.replace("process.argv[2]", `"${server.endpoint}"`);
      writeFileSync(join(PROJECT, "typed.mts"), typed);
      const compiler = join(REPOSITORY, "node_modules", "typescript", "bin", "tsc");
      const flags = ["--strict", "--exactOptionalPropertyTypes", "--noUncheckedIndexedAccess", "--module", "nodenext"];
      const compiled = await run(PROJECT, process.execPath, compiler, ...flags, "--target", "es2022", "typed.mts");
      assert.deepEqual(compiled, { code: 0, stdout: "", stderr: "" });
      const ran = await run(PROJECT, process.execPath, "typed.mjs");
      assert.deepEqual(ran, { code: 0, stdout: "value 11 false 1\n", stderr: "" });
    },
  );

  await context.test("a built-in plan is found by name", async () => {
    // The target is resolved after the plan is loaded, so an error about the target proves that the plan was found.
    const absent = await run(PROJECT, "node_modules/.bin/faultline", "run", "quickstart", "--target", "etcd=./absent");
    assert.equal(absent.code, 69, absent.stderr);
    assert.match(absent.stderr, /absent is not an executable program/);
  });

  await context.test("a run writes reports/ in the working directory", async () => {
    writeFileSync(join(PROJECT, "small.yaml"), SMALL_PLAN);
    const { code, stderr } = await run(PROJECT, "node_modules/.bin/faultline", "run", "small.yaml");
    assert.equal(code, 0, stderr);
    const [folder = ""] = readdirSync(join(PROJECT, "reports"));
    const verdict = JSON.parse(readFileSync(join(PROJECT, "reports", folder, "verdict.json"), "utf8")) as object;
    assert.equal((verdict as { readonly verdict: string }).verdict, "valid");
    assert.ok(existsSync(join(PROJECT, "reports", folder, "report.html")));
  });
});
