/** A machine without Go or etcd, and a mirror whose programs are shell scripts. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { gzipSync } from "node:zlib";
import { type Headers, pack } from "tar-stream";
import { readLaunchedTarget } from "../../../../src/harness/plan/target.ts";
import { TARGET_KINDS } from "../../../../src/harness/targets/catalogue.ts";
import { archiveOf } from "../../../../src/harness/targets/official/archive.ts";
import { findProgram } from "../../../../src/harness/targets/resolve.ts";
import { type Program, type ResolveContext, TargetError } from "../../../../src/harness/targets/target.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

export type TarEntry = Headers & { readonly text?: string | Buffer };

/** The mirror's archives are those of Linux. */
export const skip: string | false = process.platform !== "linux" && "needs Linux";

export function etcdScript(version: string, compiler = "go1.1", server = ""): string {
  return `#!/bin/sh\n[ "$1" = --version ] && echo etcd Version: ${version} && echo Go Version: ${compiler} && exit\n${server}\n`;
}

export async function tarGz(entries: readonly TarEntry[]): Promise<Buffer> {
  const archive = pack();
  for (const { text = "", ...header } of entries) archive.entry(header, text);
  archive.finalize();
  return gzipSync(await buffer(archive), { level: 1 });
}

/** Expects a one-line `TargetError`. */
export function fails(matching: RegExp): (error: unknown) => true {
  return (error) => {
    assert.ok(error instanceof TargetError, String(error));
    assert.match(error.message, matching);
    assert.doesNotMatch(error.message, /\n|s3cret/);
    return true;
  };
}

export class Machine {
  readonly folder: string;
  readonly bin: string;
  readonly mirror: string;
  readonly environment: NodeJS.ProcessEnv;
  readonly messages: string[] = [];
  readonly abort: AbortController = new AbortController();

  constructor(t: TestContext) {
    this.folder = temporaryDirectory(t);
    this.bin = join(this.folder, "bin");
    this.mirror = join(this.folder, "mirror");
    for (const folder of [this.bin, this.mirror]) mkdirSync(folder);
    this.environment = { PATH: this.bin, XDG_CACHE_HOME: this.folder, FAULTLINE_ETCD_MIRROR: this.mirror };
  }

  get context(): ResolveContext {
    return { environment: this.environment, log: (text) => this.messages.push(text), signal: this.abort.signal };
  }

  /** Adds a release with these programs to the mirror. */
  async publish(version: string, programs: Readonly<Record<string, string | Buffer>> = {}): Promise<void> {
    const { folder } = archiveOf(version, process);
    const files = { "README.md": "", etcd: etcdScript(version), etcdctl: "ctl", etcdutl: "utl", ...programs };
    const entries = Object.entries(files).map(([name, text]) => ({ name: `${folder}/${name}`, text }));
    this.publishArchive(version, await tarGz(entries));
  }

  publishArchive(version: string, archive: Buffer): void {
    const { file } = archiveOf(version, process);
    mkdirSync(join(this.mirror, `v${version}`), { recursive: true });
    writeFileSync(join(this.mirror, `v${version}`, file), archive);
    const checksum = createHash("sha256").update(archive).digest("hex");
    writeFileSync(join(this.mirror, `v${version}`, "SHA256SUMS"), `${checksum}  ${file}\n`);
  }

  /** Caches a build as release 0.7.0 did. */
  addBuild(version: string, server = ""): void {
    const folder = join(this.folder, "faultline", "etcd", version);
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "etcd"), etcdScript(version, "go1.2", server), { mode: 0o755 });
  }

  install(name: string, script: string): void {
    writeFileSync(join(this.bin, name), script, { mode: 0o755 });
  }

  /** Installs a `go` that builds any release but `broken`. */
  installGo(broken = "none"): void {
    const build = `printf '#!/bin/sh\\necho etcd Version: %s' "$(cat version)" >etcd; chmod +x etcd`;
    const get = `[ "\${2##*@v}" != ${broken} ] && echo "\${2##*@v}" >version`;
    this.install("go", `#!/bin/sh\nPATH=/usr/bin:/bin\ncase $1 in get) ${get};; build) ${build};; esac`);
  }

  find(text: string, restoresBackup = false): Promise<Program> {
    const target = readLaunchedTarget(text, TARGET_KINDS, "test");
    return findProgram(target, TARGET_KINDS, { ...this.context, restoresBackup });
  }

  /** The entries and work folders among the cached downloads. */
  downloads(): readonly string[] {
    const folder = join(this.folder, "faultline", "downloads");
    return existsSync(folder) ? readdirSync(folder) : [];
  }
}
