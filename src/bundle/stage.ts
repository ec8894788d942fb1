/** Skips a stage of the build if neither its inputs nor its outputs have changed since it last succeeded. */
import { createHash } from "node:crypto";
import { cpSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { areAsRecorded, filesUnder, LOCK_FILES } from "./files.ts";

/** Builds `folder` into its namesake in dist. All paths are relative to the package's root. */
export interface Stage {
  readonly folder: string;
  /** The files in which the compiler remembers what it has emitted. */
  readonly compilerCaches: readonly string[];
  /** Runs the compiler. Throws if it fails. */
  compile(): void;
  /** Derives the other outputs from the compiled ones. Throws if that fails. */
  finish?(): void;
}

const SETTINGS = ["package.json", "tsconfig.json", ...LOCK_FILES];
/** The compiler ignores hidden files, such as those of editors. */
const SOURCE = /^(?!.*\/\.).*(?<!\.d)\.ts$/;
const COMPILED = /^dist\/(.*)(?<!\.bundle)\.(?:js|js\.map|d\.ts)$/;
/** The sources that go into dist as they are. */
const COPIED = /^(?!.*\/\.).*(\.go|\/go\.mod)$|^(dist\/)?src\/\.npmignore$/;
/** The bundler writes this file after the compiler has, so its time says nothing about an edit. */
const REPLACED = "src/index.ts";
/** The commit changes without the sources, so every build writes it anew. */
const STAMP = "dist/src/commit.txt";

export function updateStage(root: string, stage: Stage): void {
  // Outside dist/src, so that it is not packed.
  const record = join(root, "dist", `.${stage.folder}.stageinfo`);
  const inputs = inputDigest(root, stage);
  const state = (): string => `${inputs} ${outputDigest(root, stage)}\n`;
  if (existsSync(record) && readFileSync(record, "utf8") === state()) return;
  rmSync(record, { force: true });
  compile(root, stage);
  copy(root, stage);
  stage.finish?.();
  // After an edit during the build, the outputs may come from either version.
  if (inputDigest(root, stage) === inputs) writeFileSync(record, state());
}

/** The compiler never looks at its outputs: it neither restores one, nor removes those of a deleted source. */
function compile(root: string, stage: Stage): void {
  const caches = stage.compilerCaches.map((cache) => join(root, cache));
  const outputs = filesUnder(root, stage.folder)
    .filter((file) => SOURCE.test(file) && file !== REPLACED)
    .map((source) => join(root, "dist", source.replace(/\.ts$/, ".js")));
  // A new source has no output yet, so a missing one counts only after the compiler has had its turn.
  const isIncremental = areAsRecorded(outputs.filter(existsSync), caches);
  if (isIncremental) stage.compile();
  if (!isIncremental || !outputs.every(existsSync)) {
    for (const cache of caches) rmSync(cache, { force: true });
    stage.compile();
  }
  for (const output of filesUnder(root, join("dist", stage.folder))) {
    const stem = COMPILED.exec(output)?.[1];
    if (stem !== undefined && !existsSync(join(root, `${stem}.ts`))) rmSync(join(root, output), { force: true });
  }
}

function copy(root: string, stage: Stage): void {
  const copiedIn = (folder: string): string[] => filesUnder(root, folder).filter((file) => COPIED.test(file));
  for (const output of copiedIn(join("dist", stage.folder))) rmSync(join(root, output), { force: true });
  for (const source of copiedIn(stage.folder)) cpSync(join(root, source), join(root, "dist", source));
}

/** Hashes contents, because a file that is moved or restored can keep an old time. */
function inputDigest(root: string, stage: Stage): string {
  // The code caches are valid for one Node release and platform.
  const hash = createHash("sha256").update(`${process.version} ${process.platform} ${process.arch}`);
  const settings = SETTINGS.filter((file) => existsSync(join(root, file)));
  const sources = filesUnder(root, stage.folder).filter(
    (file) => /\.ts$|\/tsconfig\.json$/.test(file) || COPIED.test(file),
  );
  for (const file of [...settings, ...sources]) hash.update(`\0${file}\0`).update(readFileSync(join(root, file)));
  return hash.digest("hex");
}

function outputDigest(root: string, stage: Stage): string {
  const hash = createHash("sha256");
  for (const file of filesUnder(root, join("dist", stage.folder))) {
    if (file === STAMP) continue;
    const { size, mtimeMs, mode } = statSync(join(root, file));
    hash.update(`${file}\0${size} ${mtimeMs} ${mode}\0`);
  }
  return hash.digest("hex");
}
