/** The source of a package's server, in a TypeScript compiler that stays running and so checks a mutation quickly. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { SourceFile } from "typescript/ast";
import { createFileSystemLayer, type RequestFileEntries } from "typescript/fs";
import { API, type Program, type Snapshot } from "typescript/sync";
import { filesUnder } from "../../../src/bundle/files.ts";
import { type Mutation, mutated } from "./mutation.ts";

/** About 2 % of its branches are not in the server's program, such as the simulator's backend. */
export const SERVER_FOLDER = "src/etcd";
/** It only starts the bundle, before coverage is recorded. */
const LAUNCHER = "src/etcd/main.ts";

export class ServerSource {
  readonly #root: string;
  readonly #api: API;
  readonly #config: string;
  readonly #original: Snapshot;

  constructor(root: string) {
    this.#root = root;
    this.#config = join(root, "tsconfig.json");
    const config = JSON.parse(readFileSync(this.#config, "utf8"));
    const serverOnly = JSON.stringify({ ...config, include: [SERVER_FOLDER, "src/**/*.d.ts"] });
    this.#api = new API({ cwd: root });
    this.#original = this.#api.createSnapshot({
      openProjects: [this.#config],
      fileSystem: createFileSystemLayer([[this.#config, serverOnly]]),
    });
  }

  /** What `find` finds in all files, in a fixed order. */
  collect<Item>(find: (file: string, source: SourceFile) => readonly Item[]): readonly Item[] {
    const files = filesUnder(this.#root, SERVER_FOLDER).filter((file) => file.endsWith(".ts") && file !== LAUNCHER);
    return this.#withProgram([], (program) =>
      files.flatMap((file) => find(file, program.getSourceFile(join(this.#root, file)) as SourceFile)),
    );
  }

  /** Whether the server still passes the type checker. Throws if it fails without the mutation too. */
  compiles(mutation: Mutation): boolean {
    const path = join(this.#root, mutation.file);
    const text = readFileSync(path, "utf8");
    // With `isolatedDeclarations`, other files see a change only through the inferred type of a literal.
    const scope = /^export const/.test(mutation.before) || text.includes("as const") ? undefined : path;
    const passes = (program: Program, file?: string): boolean =>
      program.getSyntacticDiagnostics(path).length === 0 && program.getSemanticDiagnostics(file).length === 0;
    const compiles = this.#withProgram(
      [[path, mutated(text, [mutation])]],
      (program) => passes(program, path) && passes(program, scope),
    );
    if (!compiles && !this.#withProgram([], (program) => passes(program, scope)))
      throw new Error(`${mutation.file} does not compile without a mutation`);
    return compiles;
  }

  close(): void {
    this.#api.close();
  }

  /** The compiler reads `texts` instead of the files on disk. */
  #withProgram<Result>(texts: RequestFileEntries, use: (program: Program) => Result): Result {
    const snapshot = this.#original.update({ fileSystem: createFileSystemLayer(texts), ensurePrograms: true });
    try {
      return use(snapshot.getConfiguredProject(this.#config)?.program as Program);
    } finally {
      snapshot.dispose();
    }
  }
}
