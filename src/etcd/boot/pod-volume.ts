/**
 * What --statefulset keeps in a data directory:
 *
 *   member/pending-id   the member id that the pod offers, in hex, until the member first runs
 *   member.removed/     the data of a member that was removed, until the pod is a voter again
 *
 * Methods reject with the system error.
 */
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { hex, type MemberId } from "../../base/ids.ts";
import type { Disk } from "../../env/disk.ts";
import { nodeDisk } from "../../env/node/disk.ts";
import { replaceFile } from "../wal/replace-file.ts";
import { MEMBER_FOLDER } from "./folders.ts";

const ID_FILE = "pending-id";
const REMOVED_FOLDER = "member.removed";

export class PodVolume {
  readonly #dataDir: string;
  readonly #member: Disk;

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
    this.#member = nodeDisk(join(dataDir, MEMBER_FOLDER));
  }

  get wasMember(): boolean {
    return existsSync(join(this.#dataDir, REMOVED_FOLDER));
  }

  /** Returns null if there is none. A damaged one counts as none: a new id is always safe. */
  async pendingId(): Promise<MemberId | null> {
    if (!(await this.#member.list(".")).includes(ID_FILE)) return null;
    const text = Buffer.from(await this.#member.read(ID_FILE)).toString("latin1");
    return /^[1-9a-f][\da-f]{0,15}\n$/.test(text) ? (BigInt(`0x${text.trim()}`) as MemberId) : null;
  }

  async newPendingId(): Promise<MemberId> {
    const id = (randomBytes(8).readBigUInt64BE() || 1n) as MemberId;
    await this.#member.makeDirectory(".");
    await replaceFile(this.#member, ID_FILE, `${hex(id)}\n`);
    return id;
  }

  /** Call once the WAL holds the id, and before the member runs. The id can then not survive a loss of the WAL. */
  async forgetPendingId(): Promise<void> {
    if (!(await this.#member.list(".")).includes(ID_FILE)) return;
    await this.#member.remove(ID_FILE);
    await this.#member.syncDirectory(".");
  }

  /** Moves a removed member's data aside, so that the next start joins as a new member. */
  async setAside(): Promise<void> {
    await this.deleteSetAside();
    const disk = nodeDisk(this.#dataDir);
    await disk.rename(MEMBER_FOLDER, REMOVED_FOLDER);
    await disk.syncDirectory(".");
  }

  deleteSetAside(): Promise<void> {
    return rm(join(this.#dataDir, REMOVED_FOLDER), { recursive: true, force: true });
  }
}
