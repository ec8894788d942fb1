/**
 * `npm run pack:client [-- FOLDER]`: packs the client alone, as `faultline-client`, into FOLDER (default: the current
 * one), and prints the tarball's path.
 *
 * The code is compiled once, to CommonJS, and the ES modules re-export it. A program that loads the package both ways
 * therefore has one copy of each error class.
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { temporaryFolder } from "../support/resources.ts";

/** Each export of the package, and its source file in src/client. */
const ENTRIES = { ".": "node", "./txn": "txn" };

const destination = resolve(process.argv[2] ?? ".");
const work = temporaryFolder();
const folder = join(work, "package");

function compile(): void {
  const compilerOptions = {
    module: "commonjs",
    moduleResolution: "bundler",
    verbatimModuleSyntax: false,
    rootDir: resolve("src"),
    outDir: join(folder, "lib"),
    typeRoots: [resolve("node_modules/@types")],
    incremental: false,
    tsBuildInfoFile: null,
    sourceMap: false,
    // The build before it has type-checked the same files.
    noCheck: true,
  };
  const files = Object.values(ENTRIES).map((name) => resolve(`src/client/${name}.ts`));
  const project = join(work, "tsconfig.json");
  writeFileSync(project, JSON.stringify({ extends: resolve("tsconfig.json"), compilerOptions, files, include: [] }));
  execFileSync(resolve("node_modules/.bin/tsc"), ["--project", project], { stdio: "inherit" });
}

function describe(): void {
  const exports: Record<string, unknown> = { "./package.json": "./package.json" };
  for (const [path, name] of Object.entries(ENTRIES)) {
    const file = `./lib/client/${name}.js`;
    for (const extension of ["mjs", "d.mts"])
      writeFileSync(join(folder, `${name}.${extension}`), `export * from "${file}";\n`);
    exports[path] = { import: `./${name}.mjs`, require: file };
  }
  const { version, license, engines } = JSON.parse(readFileSync("package.json", "utf8"));
  const manifest = {
    name: "faultline-client",
    version,
    description: "An etcd v3 client with failover, locks, elections, service discovery and transactions",
    license,
    engines,
    type: "commonjs",
    exports,
    // For TypeScript's `node10` resolution, which ignores `exports`.
    main: "./lib/client/node.js",
    typesVersions: { "*": { txn: ["./lib/client/txn.d.ts"] } },
  };
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);
  writeFileSync(
    join(folder, "README.md"),
    readFileSync("docs/etcd-ts/client.md", "utf8").replaceAll("faultline/client", manifest.name),
  );
  copyFileSync("LICENSE", join(folder, "LICENSE"));
}

compile();
describe();
mkdirSync(destination, { recursive: true });
const name = execFileSync("npm", ["pack", "--silent", "--pack-destination", destination], {
  cwd: folder,
  encoding: "utf8",
});
console.log(join(destination, name.trim()));
