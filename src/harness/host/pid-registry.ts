/** Records a run's processes with the watchdog and on disk, so that they are cleaned up if the harness is killed. */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { type OwnerProcess, thisProcess } from "./owner.ts";
import { type ProcessIdentity, processStart } from "./pid.ts";
import { ifKilled } from "./watchdog.ts";

/** The content of processes.json in the run folder. */
export interface RegistryFile {
  /** For people, and for releases up to 4da1c54c, which do not know `harness.scope`. */
  readonly host: string;
  readonly harness: OwnerProcess;
  readonly keepData: boolean;
  readonly processes: readonly RegisteredProcess[];
}

export interface RegisteredProcess extends ProcessIdentity {
  readonly name: string;
  /** Marks the processes that stem from it, if they are to end with it (family.ts). */
  readonly family?: string | undefined;
}

const FILE_NAME = "processes.json";

/**
 * The processes that a run has started and not yet seen exit. The file exists from construction until `close`, so a
 * file whose harness is no longer running marks a killed run.
 */
export class ProcessRegistry {
  static readonly #open = new Map<string, ProcessRegistry>();
  #users = 1;
  readonly #runDir: string;
  /** By pid, the function that takes a process off the watchdog's list. */
  readonly #unwatch = new Map<number, () => void>();
  readonly #keepData: boolean;
  #processes: readonly RegisteredProcess[] = [];

  constructor(runDir: string, options: { readonly keepData: boolean }) {
    this.#runDir = runDir;
    this.#keepData = options.keepData;
    mkdirSync(runDir, { recursive: true });
    this.#write();
  }

  /** The run's registry, which the hosts of its members and of its applications share. Each must call `close`. */
  static of(runDir: string, options: { readonly keepData: boolean }): ProcessRegistry {
    const known = ProcessRegistry.#open.get(runDir);
    if (known !== undefined) known.#users++;
    const registry = known ?? new ProcessRegistry(runDir, options);
    ProcessRegistry.#open.set(runDir, registry);
    return registry;
  }

  /** Whether a host of the run in `runDir` has not closed yet. */
  static isOpen(runDir: string): boolean {
    return ProcessRegistry.#open.has(runDir);
  }

  /** Records a process, unless it has already exited. Synchronous, so that it can run in the same tick as the spawn. */
  add(name: string, pid: number, family?: string): void {
    const start = processStart(pid);
    if (start === null) return;
    this.#unwatch.set(pid, ifKilled({ kind: "tree", pid, start, family }));
    this.#processes = [...this.#processes, { name, pid, start, family }];
    this.#write();
  }

  /** Forgets a process. Call when it has exited. */
  remove(pid: number): void {
    this.#unwatch.get(pid)?.();
    this.#unwatch.delete(pid);
    this.#processes = this.#processes.filter((entry) => entry.pid !== pid);
    try {
      this.#write();
    } catch {
      // The disk is full or the folder is gone. A stale entry is harmless, because its start time matches no process.
    }
  }

  /** Deletes the file at the orderly end of a run. All processes must have exited. */
  close(): void {
    if (--this.#users > 0) return;
    ProcessRegistry.#open.delete(this.#runDir);
    assert(this.#processes.length === 0, "a run's processes end before it does", { processes: this.#processes });
    rmSync(join(this.#runDir, FILE_NAME), { force: true });
  }

  /** Writes atomically by rename, so that a reader never sees a partial file. */
  #write(): void {
    const file: RegistryFile = {
      host: hostname(),
      harness: thisProcess(),
      keepData: this.#keepData,
      processes: this.#processes,
    };
    const path = join(this.#runDir, FILE_NAME);
    writeFileSync(`${path}.new`, `${JSON.stringify(file, null, 2)}\n`);
    renameSync(`${path}.new`, path);
  }
}

/**
 * Reads what the run in `runDir` left behind. Returns null if it ended in order or never launched. Throws if the file
 * is unreadable.
 */
export function readRegistry(runDir: string): RegistryFile | null {
  let text: string;
  try {
    text = readFileSync(join(runDir, FILE_NAME), "utf8");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return null;
    throw error;
  }
  const value: unknown = JSON.parse(text);
  if (!isRegistryFile(value)) throw new Error(`${join(runDir, FILE_NAME)} is not a list of processes`);
  return value;
}

/** Deletes the file once nothing of that run is left to clean up. */
export function removeRegistry(runDir: string): void {
  rmSync(join(runDir, FILE_NAME), { force: true });
}

function isRegistryFile(value: unknown): value is RegistryFile {
  const file = value as RegistryFile | null;
  return (
    typeof file === "object" &&
    file !== null &&
    typeof file.host === "string" &&
    isIdentity(file.harness) &&
    typeof file.keepData === "boolean" &&
    Array.isArray(file.processes) &&
    file.processes.every(isRegistered)
  );
}

function isRegistered(value: unknown): boolean {
  // A group is signalled as -pid, so 1 would hit every process. Only the harness may have that pid, in a container.
  return isIdentity(value) && value.pid > 1 && typeof (value as RegisteredProcess).name === "string";
}

function isIdentity(value: unknown): value is ProcessIdentity {
  const identity = value as ProcessIdentity | null;
  return Number.isSafeInteger(identity?.pid) && (identity?.pid ?? 0) > 0 && typeof identity?.start === "string";
}
