/** Atomic replacement of a small file in a member's folder. */
import type { Disk } from "../../env/disk.ts";

/** Durable when it resolves; a crash leaves the old contents or the new. Rejects with the system's error when the disk fails. */
export async function replaceFile(disk: Disk, name: string, text: string): Promise<void> {
  const unfinished = `${name}.tmp`;
  const file = await disk.open(unfinished, { create: true });
  try {
    // A crash may have left a longer one.
    await file.truncate(0);
    await file.write(Buffer.from(text), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(unfinished, name);
  await disk.syncDirectory(".");
}
