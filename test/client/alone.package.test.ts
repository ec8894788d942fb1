/**
 * The client's own tarball in an empty project: its types, both module systems, and every example of
 * docs/etcd-ts/client.md.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { before, test } from "node:test";
import { readPage } from "../docs/markdown.ts";
import { freePorts, ServerProcess } from "../support/etcd-server.ts";
import { temporaryFolder } from "../support/resources.ts";

const project = temporaryFolder();

function exec(program: string, args: readonly string[], cwd = project): Promise<string> {
  return new Promise((done, fail) => {
    execFile(program, args, { cwd, timeout: 120_000 }, (error, stdout) =>
      error === null ? done(stdout) : fail(new Error(`${error.message}\n${stdout}`)),
    );
  });
}

const tsc = (args: string): Promise<string> =>
  exec(resolve("node_modules/.bin/tsc"), `--strict --module node16 --target es2022 ${args}`.split(" "));

before(async () => {
  const tarball = await exec(process.execPath, ["dist/test/client/pack.js", project], process.cwd());
  writeFileSync(join(project, "package.json"), '{ "private": true }');
  await exec("npm", ["install", "--offline", "--no-audit", "--no-fund", tarball.trim()]);
});

test("it installs nothing else, and import and require give the same classes", async () => {
  assert.deepEqual(readdirSync(join(project, "node_modules")), [".package-lock.json", "faultline-client"]);
  const source = `const [{ GrpcError }, { op }] = [require("faultline-client"), require("faultline-client/txn")];
    Promise.all([import("faultline-client"), import("faultline-client/txn")]).then(([main, txn]) =>
      console.log(main.OutcomeUnknown.prototype instanceof GrpcError, txn.op === op));`;
  assert.equal(await exec(process.execPath, ["--eval", source]), "true true\n");
});

test("its types resolve from ES modules and CommonJS, without Node's or the DOM's", async () => {
  const source = `import { Etcd, type Lock } from "faultline-client";
    import { compare } from "faultline-client/txn";
    const etcd = new Etcd({ endpoints: [] });
    export const value: Promise<Uint8Array | null> = etcd.bytes.get("k");
    export const guard = (lock: Lock) => compare(lock.key, { createRevision: lock.fence });
    // @ts-expect-error
    etcd.put("k", 1);`;
  for (const file of ["typed.mts", "typed.cts"]) writeFileSync(join(project, file), source);
  await tsc("--noEmit --lib es2022 typed.mts typed.cts");
});

test("each example of the docs type-checks, prints what it says, and exits", async (context) => {
  const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
  const server = new ServerProcess(context, { clientPort, peerPort });
  server.start();
  const examples = readPage("docs/etcd-ts/client.md", readFileSync("docs/etcd-ts/client.md", "utf8")).blocks.map(
    ({ place, text }, i) => {
      const whole = text.includes("new Etcd")
        ? text
        : `import { Etcd } from "faultline/client";
        const etcd = new Etcd({ endpoints: ["127.0.0.1:2379"] });\n${text}\nawait etcd.close();`;
      const source = whole
        .replaceAll("faultline/client", "faultline-client")
        .replaceAll("127.0.0.1:2379", server.endpoint);
      writeFileSync(join(project, `example${i}.mts`), source);
      return {
        place,
        name: `example${i}`,
        output: [...text.matchAll(/\/\/ prints: (.*)/g)].map(([, line]) => `${line}\n`),
      };
    },
  );
  assert.ok(examples.length >= 10);
  await Promise.all([server.ready(), tsc(`--skipLibCheck ${examples.map(({ name }) => `${name}.mts`).join(" ")}`)]);
  for (const { place, name, output } of examples)
    assert.equal(await exec(process.execPath, [`${name}.mjs`]), output.join(""), place);
});
