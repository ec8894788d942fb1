import { createHash } from "node:crypto";
import type { FaultKind } from "../fault.ts";
import { Operator, type Repeated, repeated } from "../members/operator.ts";

const SUM_BYTES = 32;

export const SAVE_SNAPSHOTS: FaultKind<Repeated> = {
  name: "save-snapshots",
  description: "Reads a snapshot of the whole store again and again, as backups do, from one member after the other.",
  settings: repeated,
  minMembers: () => 1,
  async inject({ everyMs }, context) {
    const operator = new Operator(context);
    let readBytes = 0;
    const description = `a snapshot is saved every ${everyMs} ms, from each member in its turn`;
    return operator.keepDoing("snapshot", everyMs, description, async (member) => {
      readBytes += await readSnapshot(operator, member);
      context.metric({ name: "saved", value: readBytes, unit: "bytes" });
    });
  },
};

/** Its size in bytes. Rejects when what came is not what the sum behind it says; nothing is kept. */
async function readSnapshot(operator: Operator, member: string): Promise<number> {
  const hash = createHash("sha256");
  let tail: Uint8Array = new Uint8Array();
  let size = 0;
  await operator.at(member).maintenance.snapshot(async (bytes) => {
    size += bytes.length;
    const whole = Buffer.concat([tail, bytes]);
    const end = Math.max(0, whole.length - SUM_BYTES);
    hash.update(whole.subarray(0, end));
    tail = whole.subarray(end);
  });
  if (!hash.digest().equals(tail)) throw new Error(`the snapshot of ${member} is not what its SHA-256 says`);
  return size;
}
