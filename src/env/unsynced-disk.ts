/** A `Disk` that leaves it to the operating system when writes become durable. */
import { withMethods } from "../base/with-methods.ts";
import type { Disk } from "./disk.ts";

/** Skips every sync of a file or directory. Writes then survive a crash of the process, but not one of its host. */
export function unsyncedDisk(disk: Disk): Disk {
  const skip = async (): Promise<void> => {};
  return {
    ...disk,
    open: async (name, { create }) => withMethods(await disk.open(name, { create }), { sync: skip }),
    syncDirectory: skip,
  };
}
