/**
 * Brings the user's plans, target files and plugins to the pods. A pod keeps them in a mirror of the user's file system
 * and works in its copy of the working directory, so a relative path means the same on both sides.
 */
import { mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve } from "node:path";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { buildText } from "../model/build.ts";
import { EnvironmentError } from "../model/exit.ts";
import { type FileTarget, isExternal, isFileTarget, type Plan } from "../model/plan.ts";
import { shippedFile } from "../plan/shipped.ts";
import { readLaunchedTarget, readTarget } from "../plan/target.ts";
import { filesOfPlugin, isFile } from "../plugins/files.ts";
import { loadPlugins } from "../plugins/load.ts";
import { BUILT_IN, type Registry } from "../registry.ts";
import { RunError } from "../run/error.ts";
import { findPlan } from "../run/plan-file.ts";
import { descriptionOf, isTargetPath } from "../targets/file/kind.ts";
import { commandsOf } from "../targets/file/parse.ts";
import { findRoles } from "../targets/file/programs.ts";
import { withoutDownloads } from "../targets/official/mirror.ts";
import { findProgram } from "../targets/resolve.ts";
import { isSourceTarget } from "../targets/source/spec.ts";
import type { Task } from "./protocol.ts";

const INPUTS_MAX_BYTES = 16 * 2 ** 20;
const MIRROR = "mirror";
/** A path below a target file's folder, in the JSON of its description. */
const BESIDE_TARGET = /\{dir\}([^\s"'\\:,;]*)/g;
/** A target whose argument is a relative path, such as `ts=../last` or `etcd=bin/etcd`. */
const LOCAL_BUILD = /^(?:ts=(?!\/)|[^=]+=(?:\.|[\w-]+\/))/;

export interface PodInputs {
  readonly workingDirectory: string;
  /** By absolute local path. */
  readonly files: Readonly<Record<string, { readonly base64: string; readonly mode: number }>>;
  /** The targets that a pod must be able to start, each with the plugins that it is used with. */
  readonly targets: readonly {
    readonly text: string;
    readonly plugins: readonly string[];
    readonly mayDownload?: false;
  }[];
}

export const NO_INPUTS: PodInputs = { workingDirectory: "/", files: {}, targets: [] };

/** A path that means the same locally and in a pod. */
export function portablePath(path: string): string {
  return isAbsolute(path) ? `./${relative(".", path)}` : path;
}

export function portableTarget(text: string): string {
  return isTargetPath(text) ? portablePath(text) : text;
}

/** The files of a registry's plugins. The user has consented to each, or it would not have been loaded. */
export function portablePlugins({ pluginFiles }: Registry): readonly string[] {
  return pluginFiles.map(portablePath);
}

/** Collects what the pods need. Each method throws `RunError` for something that cannot be brought to them. */
export class InputCollector {
  readonly #files: Record<string, PodInputs["files"][string]> = {};
  readonly #targets = new Map<string, PodInputs["targets"][number]>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number = INPUTS_MAX_BYTES) {
    this.#bytesMax = bytesMax;
  }

  get inputs(): PodInputs {
    return { workingDirectory: process.cwd(), files: this.#files, targets: [...this.#targets.values()] };
  }

  /** `argument` is what `faultline run` takes. A shipped plan is in the image. */
  addPlan(argument: string, { name, runtime }: Plan): void {
    if (runtime !== "process")
      throw refusal(
        `the plan ${name} has \`runtime: ${runtime}\`, but a shard runs its members as processes in its pod`,
      );
    const file = findPlan(argument) ?? argument;
    if (file !== shippedFile(argument)) this.#addFile(file);
  }

  /** Adds a target as the user wrote it, and the plugins of `registry`. */
  addTarget(text: string, registry: Registry, mayDownload = true): void {
    const target = readTarget(text, registry.targets, "faultline: --target");
    if (isExternal(target)) throw refusal(`${text} is a running cluster, but each shard launches its own`);
    if (isFileTarget(target) && isTargetPath(text)) this.#addTargetFile(target);
    else if (LOCAL_BUILD.test(text) || isSourceTarget(text))
      throw refusal(`${text} is a build on this machine: add it to the image, and name it by its absolute path there`);
    this.addPlugins(registry);
    const needed = {
      text: portableTarget(text),
      plugins: portablePlugins(registry),
      ...(!mayDownload && { mayDownload }),
    };
    this.#targets.set(JSON.stringify(needed), needed);
  }

  #addTargetFile(target: FileTarget): void {
    const { file, ...description } = descriptionOf(target);
    this.#addFile(file);
    const programs = description.roles.flatMap(commandsOf).map(([, [program = ""]]) => program);
    const beside = [
      ...programs.filter((program) => /^[^/{].*\//.test(program)),
      ...[...JSON.stringify(description).matchAll(BESIDE_TARGET)].map(([, path]) => `.${path}`),
    ];
    for (const path of beside) this.#addFile(resolve(dirname(file), path), `${file} uses `);
  }

  /** Adds each plugin's file, and those that it names by relative paths. Packages must be in the image. */
  addPlugins({ pluginFiles }: Registry): void {
    for (const { path, text } of pluginFiles.flatMap((file) => [...filesOfPlugin(file)]))
      if (text === undefined) this.#addFile(path);
      else this.#files[path] ??= { base64: Buffer.from(text).toString("base64"), mode: 0o644 };
  }

  #addFile(path: string, usedBy = ""): void {
    if (resolve(path) in this.#files) return;
    if (!isFile(path))
      throw refusal(`${usedBy}${path}, which is not a regular file, so it cannot be copied to the pods`);
    const { size, mode } = statSync(path);
    this.#bytes += size;
    if (this.#bytes > this.#bytesMax)
      throw refusal(`with ${path}, the files for the pods exceed ${this.#bytesMax >> 20} MiB: add it to the image`);
    this.#files[resolve(path)] = { base64: readFileSync(path).toString("base64"), mode: (mode & 0o111) | 0o644 };
  }
}

/** In a pod: writes the files below the worker's `folder`, and changes to the copy of the working directory. */
export function installInputs({ workingDirectory, files }: PodInputs, folder: string): void {
  const mirror = join(folder, MIRROR);
  for (const [path, { base64, mode }] of Object.entries(files)) {
    mkdirSync(dirname(join(mirror, path)), { recursive: true });
    writeFileSync(join(mirror, path), Buffer.from(base64, "base64"), { mode });
  }
  // Lets plugins import "faultline", and any package in the image's node_modules.
  mkdirSync(join(mirror, "node_modules"), { recursive: true });
  symlinkSync(PACKAGE_FOLDER, join(mirror, "node_modules", "faultline"));
  symlinkSync(join(PACKAGE_FOLDER, "node_modules"), join(folder, "node_modules"));
  mkdirSync(join(mirror, workingDirectory), { recursive: true });
  process.chdir(join(mirror, workingDirectory));
}

/**
 * The first task of every shard: writes the files, and fails before any run if a plugin or a target is unusable.
 * Its result names the targets' builds.
 */
export const PREPARE_TASK: Task<PodInputs, string> = {
  name: "prepare",
  async run(inputs, { folder, environment, progress, interruption, report }) {
    installInputs(inputs, folder);
    const builds = new Set<string>();
    for (const { text, plugins, mayDownload = true } of inputs.targets) {
      const context = {
        environment: mayDownload ? environment : withoutDownloads(environment),
        log: (line: string) => progress.log(line),
        signal: interruption.signal,
      };
      const kinds = (await loadPlugins(BUILT_IN, plugins)).targets;
      const target = readLaunchedTarget(text, kinds, "in the image");
      const found = isFileTarget(target) ? findRoles(target, context, "process") : findProgram(target, kinds, context);
      const { identity } = await found.catch((error: unknown) => {
        if (!(error instanceof EnvironmentError)) throw error;
        throw new RunError(`the image lacks the target ${text}: ${error.message}`, "environment");
      });
      builds.add(`${text} ${buildText(identity)}`);
    }
    report([...builds].join(", "));
  },
};

function refusal(reason: string): RunError {
  return new RunError(`--runtime kubernetes: ${reason}`, "usage");
}
