/** A repository that `ts@git:` builds in milliseconds, because its servers only start those of this package. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

const COMPILER = `#!/bin/sh
mkdir -p dist && cp -R src dist/ && for file in dist/src/*/*.ts; do mv "$file" "\${file%.ts}.js"; done
`;

/** The files of a commit whose server is that mutant, or else the correct one. */
export function standInFiles(mutant?: string): Readonly<Record<string, string>> {
  const start = (program: string): string =>
    `await import(${JSON.stringify(resolve("dist/src", program, "main.js"))});\n`;
  // The program with the hooks gets "healthy" as its first argument.
  const asMutant = (replaced: number): string =>
    `process.argv.splice(2, ${replaced}, "${mutant ?? "healthy"}");\n${start("mutants")}`;
  return {
    "package.json": JSON.stringify({ name: "stand-in", version: "9.0.0", type: "module" }),
    "package-lock.json": "{}",
    "tsconfig.json": "{}",
    "src/etcd/main.ts": mutant === undefined ? start("etcd") : asMutant(0),
    "src/mutants/main.ts": asMutant(1),
    "src/etcdctl/restore.ts": "",
  };
}

/** Writes an npm that installs the stand-in's compiler, and returns the variables that select it and a new cache. */
export function standInTools(folder: string): NodeJS.ProcessEnv {
  const { PATH } = process.env;
  const bin = join(folder, "stand-in-tools");
  mkdirSync(bin);
  writeFileSync(join(bin, "compiler"), COMPILER, { mode: 0o755 });
  const npm = `#!/bin/sh
[ "$1" = ci ] && grep -qs '"stand-in"' package.json || PATH='${PATH}' exec npm "$@"
mkdir -p node_modules/.bin && cp '${bin}/compiler' node_modules/.bin/tsc
`;
  writeFileSync(join(bin, "npm"), npm, { mode: 0o755 });
  return { PATH: `${bin}:${PATH}`, XDG_CACHE_HOME: join(folder, "cache") };
}
