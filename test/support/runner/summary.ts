/** Collects results, and prints progress, warnings, skips, failures and totals. .ci/runner quotes some of them. */
import type { Tier } from "../tiers.ts";
import type { Result } from "./messages.ts";
import type { FileTime } from "./times.ts";

/** How much is kept of the end of a file's output, in characters. */
const OUTPUT_MAX = 20_000;
const SLOW_MS = 5000;
const SLOW_FILES_MAX = 10;

export interface FileRun {
  readonly path: string;
  readonly tier: Tier;
  readonly startedMs: number;
  readonly results: Result[];
  /** Null while the file runs. */
  durationMs: number | null;
  cpuMs: number;
  output: string;
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed().padStart(3)} s`;
const indented = (text: string): string => text.trimEnd().replace(/^(?=.)/gm, "  ");

export class Summary {
  readonly #files: FileRun[] = [];
  readonly #warnings: string[] = [];
  readonly #fileCount: number;
  readonly #isVerbose: boolean;

  /** If `isVerbose`, passed tests and all output are printed too, as they come. */
  constructor(fileCount: number, isVerbose: boolean) {
    this.#fileCount = fileCount;
    this.#isVerbose = isVerbose;
  }

  begin(path: string, tier: Tier): FileRun {
    const file = { path, tier, startedMs: performance.now(), results: [], durationMs: null, cpuMs: 0, output: "" };
    this.#files.push(file);
    return file;
  }

  addResult(file: FileRun, result: Result): void {
    file.results.push(result);
    if (result.kind === "failed") console.log(`✖ ${result.name} (${file.path})`);
    else if (result.kind === "passed" && this.#isVerbose) console.log(`✔ ${result.name}`);
  }

  /** The text continues a sentence that starts with the file's path. */
  warn(file: FileRun, text: string): void {
    this.#warnings.push(`warning: ${file.path} ${text.replaceAll("\n", "\n  ")}`);
  }

  addOutput(file: FileRun, text: string): void {
    file.output = (file.output + text).slice(-OUTPUT_MAX);
    if (this.#isVerbose) process.stdout.write(text);
  }

  end(file: FileRun): void {
    file.durationMs = performance.now() - file.startedMs;
  }

  count(kind: Result["kind"]): number {
    return this.#files.flatMap(({ results }) => results).filter((result) => result.kind === kind).length;
  }

  /** Names the file that has been running longest, which is the one to look at if the run hangs. */
  printProgress(): void {
    const running = this.#files.filter(({ durationMs }) => durationMs === null);
    const done = `${this.#files.length - running.length} of ${this.#fileCount} files`;
    console.log(`${seconds(performance.now())}  ${done}  ${running[0]?.path ?? ""}`);
  }

  timesOf(tier: Tier): readonly FileTime[] {
    return this.#slowestFirst()
      .filter((file) => file.tier === tier)
      .map(({ path, durationMs, cpuMs }) => ({ path, seconds: durationMs! / 1000, cpuSeconds: cpuMs / 1000 }));
  }

  #slowestFirst(): readonly FileRun[] {
    return this.#files.toSorted((first, second) => second.durationMs! - first.durationMs!);
  }

  printEnd(): void {
    const slow = this.#slowestFirst().filter(({ durationMs }) => durationMs! >= SLOW_MS);
    for (const { path, durationMs } of slow.slice(0, SLOW_FILES_MAX))
      console.log(`slow: ${seconds(durationMs!)}  ${path}`);

    for (const warning of this.#warnings) console.log(warning);
    for (const { path, results } of this.#files)
      for (const result of results)
        if (result.kind === "skipped") console.log(`﹣ skipped: ${result.name} (${path}) # ${result.reason}`);

    const failed = this.#files.filter(({ results }) => results.some(({ kind }) => kind === "failed"));
    if (failed.length > 0) console.log("\n✖ failing tests:\n");
    for (const { path, results, output } of failed) {
      for (const result of results)
        if (result.kind === "failed") console.log(`✖ ${result.name} (${path})\n${indented(result.error)}\n`);
      if (output !== "") console.log(`output of ${path}:\n${indented(output)}\n`);
    }
    for (const { path } of failed) console.log(`again: npm run program -- run ${path}`);
    console.log(`${this.count("passed")} passed, ${this.count("failed")} failed, ${this.count("skipped")} skipped`);
  }
}
