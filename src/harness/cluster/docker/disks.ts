import type { DiskFaultType, MemberDisks } from "../disk-faults.ts";
import { whyUnsupported } from "../disk-faults.ts";
import { DiskHooks } from "../disks/disk-hooks.ts";
import type { ServerBuild } from "../targets/target.ts";
import { type Engine, engineErrorText } from "./engine/engine.ts";

/** Where the members' containers and the proxy's have the volume by which members are told how their disks are to behave. */
export const HOOKS_DIR = "/hooks";

/** Programs for the proxy's container, which has all volumes mounted. Each is given `fs`, `path` and `text`, and prints what it has found. */
const STEPS = {
  // A file system in memory takes as much of a write as fits.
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

type Run = (step: keyof typeof STEPS, path: string, text?: string) => Promise<string>;

/** The disks of members that are containers. Those that can get full are file systems in memory, which the proxy's container holds. */
export class DockerDisks extends DiskHooks implements MemberDisks {
  readonly #run: Run;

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
    throw new Error(NO_POWER_LOSS);
  }

  async corrupt(): Promise<never> {
    throw new Error(NO_CORRUPTION);
  }
}

function runIn({ client, dockerode }: Engine, proxyContainer: string): Run {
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

/** Where the proxy's container has a member's disk. */
export function proxyMountPoint(member: string): string {
  return `/held/${member}`;
}

const NO_POWER_LOSS = "an engine's volumes cannot be taken from under it: leave --runtime docker out";
const NO_CORRUPTION = "a stopped container's files are out of reach: leave --runtime docker out";

/** Returns why containers of this build cannot have the disk fault, or null if they can. */
export function whyNoDiskFault(build: ServerBuild, fault: DiskFaultType): string | null {
  if (fault === "power-loss") return NO_POWER_LOSS;
  if (fault === "corrupt") return NO_CORRUPTION;
  if (fault === "full" || build.capabilities.includes("disk-hooks")) return whyUnsupported(build, fault);
  const instead = fault === "forgetful" ? ", and take the fault power-loss" : "";
  return `in containers only etcd-ts can have one: leave --runtime docker out${instead}`;
}
