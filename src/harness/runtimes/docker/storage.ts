/** Measures the storage under a container's data directory. */
import {
  linuxMounts,
  longestMount,
  type StorageEnvironment,
  storageEnvironment,
  syncProgram,
  syncQuantiles,
} from "../../host/environment.ts";
import { type Engine, engineErrorText } from "./engine/engine.ts";

const MEASURE_TIMEOUT_MS = 10_000;

/**
 * Finds the file system type and the sync latency of `folder` from inside the container, because the engine may use
 * another disk than the report folder. Measuring syncs needs Node in the container; without it, the result has a
 * warning instead.
 */
export async function inspectStorage(engine: Engine, container: string, folder: string): Promise<StorageEnvironment> {
  const run = async (command: readonly string[]): Promise<string> => {
    const { exitCode, stdout, output } = await engine.client.container.exec(engine.dockerode.getContainer(container), [
      ...command,
    ]);
    if (exitCode !== 0) throw new Error(output.trim().split("\n").at(-1) ?? `exit code ${exitCode}`);
    return stdout;
  };
  let filesystem = "unknown";
  let timer: NodeJS.Timeout | undefined;
  try {
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error("timed out")), MEASURE_TIMEOUT_MS);
    });
    const measured = (async () => {
      filesystem = longestMount(folder, linuxMounts(await run(["cat", "/proc/self/mounts"]))) ?? "unknown";
      return syncQuantiles(JSON.parse(await run(["node", "-e", syncProgram(folder)])) as number[]);
    })();
    const { p99Ns } = await Promise.race([measured, late]);
    return storageEnvironment(filesystem, p99Ns);
  } catch (error) {
    const { warnings, ...storage } = storageEnvironment(filesystem, null);
    return {
      ...storage,
      warnings: [...warnings, `cannot measure sync latency in ${container}: ${engineErrorText(error)}`],
    };
  } finally {
    clearTimeout(timer);
  }
}
