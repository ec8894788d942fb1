/** Reads what diverged members had logged about their storage, which may be long before any response showed it. */
import {
  type ComparedMember,
  type Divergence,
  type MemberEvent,
  showedNs,
  suspectsOf,
} from "../../model/divergence.ts";
import { formatTimestamp } from "../../model/format.ts";
import { redact } from "../../secrets/known.ts";
import { logOf } from "../../stored/run-files.ts";
import { shapeOf } from "../document/text-shape.ts";
import { DEBUG_LINE, readableLine, timedLines } from "./member-log.ts";

const OF_STORAGE = /snapshot|backend|compact|defrag|consistent.?index|recover|restor|repair|corrupt|failed to apply/i;
/** The messages of etcd 3.4 and of later releases. */
const SNAPSHOT_APPLIED = /finished applying incoming snapshot|"applied snapshot"/;
/** For all members together. */
const LINES_MAX = 45;
/** Of lines that differ only in numbers, this many are kept, so that periodic compactions do not hide a restart. */
const SIMILAR_MAX = 2;

export type StorageLogs = Readonly<Record<string, readonly string[]>>;

/** The last such lines of the odd members, or else of each. Rejects on a read error. */
export async function readStorageLogs(folder: string, divergence: Divergence, startedMs: number): Promise<StorageLogs> {
  const suspects = suspectsOf(divergence);
  const logs = new Map<string, readonly string[]>();
  for (const { member } of suspects) {
    const kept: { readonly shape: string; readonly text: string }[] = [];
    for await (const { atNs, text } of timedLines(logOf(folder, member), startedMs)) {
      if (atNs < 0 || atNs > showedNs(divergence) || !isOfStorage(text)) continue;
      // A secret that was cut could no longer be redacted.
      const line = readableLine(redact(text));
      const shape = shapeOf(line);
      const similar = kept.flatMap((one, at) => (one.shape === shape ? at : []));
      if (similar.length >= SIMILAR_MAX) kept.splice(Math.min(...similar), 1);
      kept.push({ shape, text: `${formatTimestamp(atNs)}  ${line}` });
      if (kept.length > LINES_MAX / suspects.length) kept.shift();
    }
    if (kept.length > 0)
      logs.set(
        member,
        kept.map(({ text }) => text),
      );
  }
  return Object.fromEntries(logs);
}

/**
 * Adds the last snapshot that each member had installed. The run's events have only the snapshots that a fault has
 * watched for. Rejects on a read error.
 */
export async function withSnapshots(folder: string, divergence: Divergence, startedMs: number): Promise<Divergence> {
  const members: ComparedMember[] = [];
  for (const compared of divergence.members) {
    let last: readonly MemberEvent[] = [];
    for await (const { atNs, text } of timedLines(logOf(folder, compared.member), startedMs)) {
      if (atNs < 0 || atNs > showedNs(divergence) || !SNAPSHOT_APPLIED.test(text)) continue;
      last = [{ kind: "snapshot", name: "installing a snapshot from the leader", startNs: atNs, endNs: atNs }];
    }
    members.push({ ...compared, events: [...compared.events, ...last].sort((a, b) => a.startNs - b.startNs) });
  }
  return { ...divergence, members };
}

/** Only the message of a JSON line counts, since the fields of others list settings such as `snapshot-count`. */
function isOfStorage(line: string): boolean {
  return !DEBUG_LINE.test(line) && OF_STORAGE.test(/"msg":"([^"]*)/.exec(line)?.[1] ?? line);
}
