/**
 * Checks that a machine would survive a power cut at this moment, by recovering from a copy of what it has synced.
 * A missing sync shows only if the power fails before the next one, and this costs the run no restart.
 */
import type { Disk } from "../../env/disk.ts";
import { openMemoryBackend } from "../../etcd/backend/memory.ts";
import { openStorage, type StorageOptions } from "../../etcd/member/storage.ts";
import type { World } from "../world/world.ts";
import type { RaftSafety } from "./raft-safety.ts";

export interface CopiedMachine extends Pick<StorageOptions, "identity" | "clock"> {
  readonly number: number;
  readonly name: string;
  /** A copy whose calls take no time, so that the check ends within the current event. */
  readonly disk: Disk;
}

export function checkPowerCut(world: World, safety: RaftSafety, machine: CopiedMachine): void {
  const { number, name, disk, identity, clock } = machine;
  const whyNotRecovered = safety.recoveryCheck(number);
  const fail = (why: string): void => world.fail("restart", `after a power cut at this moment, ${name} ${why}`);
  const openBackend = (file: string) => openMemoryBackend(disk, file);
  world.count("power cuts tried on a copy");
  openStorage({ disk, identity, clock, bootstrap: null, openBackend, failed: () => {} }).then(
    (storage) => {
      const why = whyNotRecovered(storage);
      if (why !== null) fail(why);
    },
    (error: unknown) => fail(`fails to start: ${error instanceof Error ? error.message : String(error)}`),
  );
}
