/** Atomic replacement of a small file in a member's folder. */
import type { Disk } from "../../env/disk.ts";

/** Resolves once the file is durable; a crash leaves the old or the new contents. Rejects with the system error. */
export async function replaceFile(disk: Disk, name: string, text: string): Promise<void> {
  const unfinished = `${name}.tmp`;
  const file = await disk.open(unfinished, { create: true });
  try {
    // A crash may have left a longer temporary file.
    await file.truncate(0);
    await file.write(Buffer.from(text), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(unfinished, name);
  await disk.syncDirectory(".");
}
