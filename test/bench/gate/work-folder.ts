/** The folder of one measurement: frozen copies of a built checkout, and every result so far, so that it can resume. */
import { execFileSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { replaceFile } from "../../../src/bundle/code-cache.ts";

const PACKAGE_FILES = ["src", "dist", "workloads", "package.json", "package-lock.json", "tsconfig.json"];
const FROZEN = "frozen.json";

/** Replaces the module that runs the bundles, so that the product needs no hook and other builds record nothing. */
const RECORDING_RUNNER = `import { recordCoverage, sampleBeforeKilling } from "./recorder.js";
import { runBundle as run } from "./plain-run.js";
export * from "./plain-run.js";
export function runBundle(program) {
  (program === "faultline" ? sampleBeforeKilling : recordCoverage)(import.meta.dirname + "/../../../../logs");
  return run(program);
}
`;

export class WorkFolder {
  readonly path: string;
  /** The unchanged build, which is also the previous build of every run. */
  readonly plain: string;
  /** The build that records its coverage in `logs`. */
  readonly covered: string;
  readonly logs: string;
  /** The build with the mutations under test. */
  readonly mutant: string;

  constructor(path: string) {
    this.path = resolve(path);
    this.plain = join(this.path, "plain");
    this.covered = join(this.path, "covered");
    this.logs = join(this.path, "logs");
    this.mutant = join(this.path, "mutant");
  }

  /** Copies the built `checkout`, unless the folder has its builds already. Returns the commit of the builds. */
  freeze(checkout: string): string {
    const frozen = this.read<{ commit: string }>(FROZEN);
    if (frozen !== null) return frozen.commit;
    const commit = readFileSync(join(checkout, "dist/src/commit.txt"), "utf8").trim();
    const filter = (path: string): boolean => path !== join(checkout, "dist", "test");
    const options = { recursive: true, preserveTimestamps: true, verbatimSymlinks: true, filter };
    if (existsSync(this.path) && readdirSync(this.path).length > 0)
      throw new Error(`${this.path} is neither empty nor a complete work folder`);
    cpSync(realpathSync(join(checkout, "node_modules")), join(this.path, "node_modules"), options);
    for (const build of [this.plain, this.covered, this.mutant]) {
      for (const name of PACKAGE_FILES) cpSync(join(checkout, name), join(build, name), options);
      symlinkSync("../node_modules", join(build, "node_modules"));
    }
    this.#installRecorder();
    this.write(FROZEN, { commit });
    return commit;
  }

  /**
   * Like `freeze`, for a commit of the checkout in `root`, whose installed packages build it. Throws if the folder has
   * the builds of another commit.
   */
  freezeCommit(root: string, revision: string): string {
    const git = (...args: string[]): string => execFileSync("git", ["-C", root, ...args], { stdio: "pipe" }).toString();
    let commit: string;
    try {
      commit = git("rev-parse", "--verify", "--end-of-options", `${revision}^{commit}`).trim();
    } catch {
      throw new Error(`--from: ${revision} is neither a folder nor a commit`);
    }
    const frozen = this.read<{ commit: string }>(FROZEN)?.commit;
    if (frozen === commit) return commit;
    if (frozen !== undefined) throw new Error(`${this.path} has the build of ${frozen}: choose another --work`);
    const checkout = mkdtempSync(join(tmpdir(), "faultline-gate-"));
    try {
      const archive = join(checkout, "commit.tar");
      git("archive", `--output=${archive}`, commit, ...PACKAGE_FILES.filter((name) => name !== "dist"));
      execFileSync("tar", ["-xf", archive], { cwd: checkout });
      // The bundler records the real paths of packages, so a link will not do.
      cpSync(realpathSync(join(root, "node_modules")), join(checkout, "node_modules"), {
        recursive: true,
        verbatimSymlinks: true,
      });
      execFileSync("npm", ["run", "--silent", "build"], { cwd: checkout, stdio: ["ignore", 2, 2] });
      writeFileSync(join(checkout, "dist/src/commit.txt"), `${commit}\n`);
      return this.freeze(checkout);
    } finally {
      rmSync(checkout, { recursive: true, force: true });
    }
  }

  /** Null if the result has not been stored. */
  read<Result>(name: string): Result | null {
    const file = join(this.path, name);
    return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : null;
  }

  write(name: string, result: unknown): void {
    const file = join(this.path, name);
    mkdirSync(dirname(file), { recursive: true });
    replaceFile(file, `${JSON.stringify(result, null, 2)}\n`);
  }

  #installRecorder(): void {
    const folder = join(this.covered, "dist/src/bundle");
    // Cached bytecode has no block counters.
    for (const name of readdirSync(folder)) if (name.endsWith(".cache")) rmSync(join(folder, name));
    cpSync(join(import.meta.dirname, "recorder.js"), join(folder, "recorder.js"));
    renameSync(join(folder, "run.js"), join(folder, "plain-run.js"));
    writeFileSync(join(folder, "run.js"), RECORDING_RUNNER);
  }
}
