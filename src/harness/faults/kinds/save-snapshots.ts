/** The fault `save-snapshots`: streams backups from the members under load. */

import { createHash } from "node:crypto";
import { MAINTENANCE } from "../../model/consequence.ts";
import type { FaultKind } from "../fault.ts";
import { Operator, type RepeatSettings, repeatRanges, repeatSettings } from "../members/operator.ts";

const SUM_BYTES = 32;

export const SAVE_SNAPSHOTS: FaultKind<RepeatSettings> = {
  name: "save-snapshots",
  description: "Repeatedly streams a snapshot of the store, as a backup job does, from each member in turn.",
  settings: repeatSettings,
  clusterNeeds: ["api", "etcd-profile"],
  targetCommands: [],
  ranges: repeatRanges(1.5, 20, 2000),
  minMembers: () => 1,
  async inject({ everyMs }, context) {
    const operator = new Operator(context);
    let readBytes = 0;
    const description = `a snapshot is saved every ${everyMs} ms, from each member in turn`;
    const effect = operator.repeating("snapshot", everyMs, description, async (member) => {
      readBytes += await context.maintain(() => readSnapshot(operator, member));
      context.metric({ name: "saved", value: readBytes, unit: "bytes" });
    });
    return { ...effect, consequence: MAINTENANCE };
  },
};

/**
 * Streams a snapshot, discards it, and returns its size in bytes. Rejects if it does not match its trailing SHA-256.
 */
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
  if (!hash.digest().equals(tail)) throw new Error(`the snapshot of ${member} does not match its SHA-256`);
  return size;
}
