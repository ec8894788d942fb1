/** Describes what a running container's server depends on: the storage under its data directory, and its Node. */
import { statSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import {
  linuxMounts,
  longestMount,
  type StorageEnvironment,
  storageEnvironment,
  syncProgram,
  syncQuantiles,
} from "../../host/environment.ts";
import { isInContainer, procFile } from "../../host/pid.ts";
import { withQualifiers } from "../../model/qualifiers.ts";
import { type Engine, engineErrorText } from "./engine/engine.ts";
import { DATA_DIR } from "./topology.ts";

const MEASURE_TIMEOUT_MS = 10_000;
/** What runc and crun say of a program that the image lacks. */
const NO_SUCH_PROGRAM = /executable file .*not found/;

/**
 * Finds the file system type and the sync latency of the volume at `folder`, which may be on another disk than the
 * report folder. The latency is null if the image has no Node to measure it with. Any other obstacle is a warning.
 */
export async function inspectStorage(engine: Engine, container: string, folder: string): Promise<StorageEnvironment> {
  let filesystem = "unknown";
  let timer: NodeJS.Timeout | undefined;
  try {
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error("timed out")), MEASURE_TIMEOUT_MS);
    });
    const measured = (async () => {
      filesystem = (await findFilesystem(engine, container, folder)) ?? "unknown";
      const samples = await outputOf(engine, container, ["node", "-e", syncProgram(folder)]);
      return samples === null ? null : syncQuantiles(JSON.parse(samples) as number[]).p99Ns;
    })();
    const p99Ns = await Promise.race([measured, late]);
    return storageEnvironment(filesystem, p99Ns);
  } catch (error) {
    return withQualifiers(storageEnvironment(filesystem, null), [
      { kind: "sync-unmeasured", container, error: engineErrorText(error) },
    ]);
  } finally {
    clearTimeout(timer);
  }
}

/** The container's Node version, such as "v24.1.0". Null if it cannot be read in time, which must not fail the run. */
export async function nodeVersionIn(engine: Engine, container: string): Promise<string | null> {
  const asking = outputOf(engine, container, ["node", "--version"]).catch(() => null);
  const output = await Promise.race([asking, delay(MEASURE_TIMEOUT_MS, null, { ref: false })]);
  return output?.trim() ?? null;
}

/** Whether the data volume is on the same device as `folder`. `mountInfo` is a member's /proc/PID/mountinfo. */
export function isVolumeOnDeviceOf(folder: string, mountInfo: string): boolean {
  const { dev } = statSync(folder);
  // Linux stores the 12 bits of the major number between the low 8 bits of the minor number and its other 12.
  const device = `${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 20) << 8)}`;
  return mountInfo.split("\n").some((line) => {
    const [, , mountedDevice, , mountPoint] = line.split(" ");
    return mountPoint === DATA_DIR && mountedDevice === device;
  });
}

/** Reads the container's mount table. For a distroless image on another machine, it asks the engine instead. */
async function findFilesystem(engine: Engine, container: string, folder: string): Promise<string | undefined> {
  const { dockerode } = engine;
  const { Id, State, Mounts } = await dockerode.getContainer(container).inspect();
  const table = isInContainer(State.Pid, Id)
    ? procFile(State.Pid, "mounts")
    : await outputOf(engine, container, ["cat", "/proc/self/mounts"]);
  if (table !== null) return longestMount(folder, linuxMounts(table));
  const volume = Mounts.find(({ Destination }) => Destination === folder)?.Name;
  if (volume === undefined) return undefined;
  const { Options } = await dockerode.getVolume(volume).inspect();
  // A volume without a type of its own is a folder beside the engine's images.
  return Options?.["type"] ?? new Map<string, string>((await dockerode.info()).DriverStatus).get("Backing Filesystem");
}

/** Runs a command in the container. Resolves with null if the image lacks the program, and rejects if it fails. */
async function outputOf({ client, dockerode }: Engine, container: string, command: string[]): Promise<string | null> {
  const { exitCode, stdout, output } = await client.container.exec(dockerode.getContainer(container), command);
  if (exitCode === 0) return stdout;
  if (NO_SUCH_PROGRAM.test(output)) return null;
  throw new Error(output.trim().split("\n").at(-1) || `exit code ${exitCode}`);
}
