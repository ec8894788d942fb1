/** Disk faults for members that run as containers. */
import {
  type MemberDisks,
  NO_CORRUPTION_IN_CONTAINERS,
  NO_POWER_LOSS_IN_CONTAINERS,
} from "../../cluster/disk-faults.ts";
import { DiskHooks } from "../../cluster/disks/disk-hooks.ts";
import { type Engine, engineErrorText } from "./engine/engine.ts";

/** The mount point of the disk hooks' volume, in the members' containers and in the proxy's. */
export const HOOKS_DIR = "/hooks";

/**
 * Scripts that run in the proxy's container, which mounts all volumes. Each has `fs`, `path` and `text` in scope, and
 * prints its result.
 */
const STEPS = {
  // tmpfs accepts the part of a write that fits, so one write size is enough.
  fill: `const [file, zeros] = [fs.openSync(path + "/ballast", "a"), Buffer.alloc(1048576)];
let bytes = 0;
try { for (;;) bytes += fs.writeSync(file, zeros); }
catch (error) { if (error.code !== "ENOSPC") throw error; }
console.log(String(bytes));`,
  clear: `fs.rmSync(path + "/ballast", { force: true });`,
  freeBytes: "const { bavail, bsize } = fs.statfsSync(path); console.log(String(bavail * bsize));",
  replace: `fs.writeFileSync(path + ".new", text); fs.renameSync(path + ".new", path);`,
  empty: `fs.writeFileSync(path, "");`,
  read: "if (fs.existsSync(path)) process.stdout.write(fs.readFileSync(path));",
} as const;

type DiskCommand = (step: keyof typeof STEPS, path: string, text?: string) => Promise<string>;

/**
 * The disks of members that run as containers. A disk that can be filled is a tmpfs volume, which the proxy's container
 * also mounts.
 */
export class DockerDisks extends DiskHooks implements MemberDisks {
  readonly #run: DiskCommand;

  constructor(engine: Engine, proxyContainer: string) {
    const run = runIn(engine, proxyContainer);
    super({
      replace: async (name, text) => void (await run("replace", `${HOOKS_DIR}/${name}`, text)),
      empty: async (name) => void (await run("empty", `${HOOKS_DIR}/${name}`)),
      read: (name) => run("read", `${HOOKS_DIR}/${name}`),
    });
    this.#run = run;
  }

  async fill(member: string): Promise<number> {
    return Number(await this.#run("fill", proxyMountPoint(member)));
  }

  async unfill(member: string): Promise<void> {
    await this.#run("clear", proxyMountPoint(member));
  }

  async freeBytes(member: string): Promise<number> {
    return Number(await this.#run("freeBytes", proxyMountPoint(member)));
  }

  async cutPower(): Promise<never> {
    throw new Error(NO_POWER_LOSS_IN_CONTAINERS);
  }

  async corrupt(): Promise<never> {
    throw new Error(NO_CORRUPTION_IN_CONTAINERS);
  }
}

function runIn({ client, dockerode }: Engine, proxyContainer: string): DiskCommand {
  return async (step, path, text = "") => {
    const program = `const fs = require("node:fs"), [path, text] = ${JSON.stringify([path, text])};\n${STEPS[step]}`;
    const container = dockerode.getContainer(proxyContainer);
    const { exitCode, stdout, output } = await client.container
      .exec(container, ["node", "-e", program])
      .catch((error) => {
        throw new Error(engineErrorText(error));
      });
    if (exitCode !== 0) throw new Error(output.trim().split("\n").at(-1) ?? `exit code ${exitCode}`);
    return stdout;
  };
}

/** The mount point of a member's data volume in the proxy's container. */
export function proxyMountPoint(member: string): string {
  return `/held/${member}`;
}
