/** etcd's --force-new-cluster: turns one member's data into a single-member cluster. */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId, Term } from "../../base/ids.ts";
import type { Change, Entry } from "../model.ts";
import {
  applyChange,
  decodeConfigEntry,
  EMPTY_CONFIGURATION,
  encodeConfigData,
  isMember,
  membersOf,
} from "../raft/configuration.ts";
import type { MemberStorage } from "./storage.ts";

const NO_CONTEXT = new Uint8Array(0);

/**
 * Appends committed config entries that remove every other member. The whole existing log is committed too, because any
 * entry may have been acknowledged. Resolves with the removed members once that is durable; the storage must then be
 * reopened. Resolves with null, changing nothing, if `own` is not a member.
 */
export async function forceNewCluster(storage: MemberStorage, own: MemberId): Promise<readonly MemberId[] | null> {
  const { entries, base, hardState } = storage;
  const latest = entries.findLast(({ kind }) => kind === "config");
  let configuration =
    latest === undefined ? (base?.configuration ?? EMPTY_CONFIGURATION) : decodeConfigEntry(latest).configuration;
  if (!isMember(configuration, own)) return null;
  const others = membersOf(configuration).filter((id) => id !== own);
  if (others.length === 0) return others;
  const promotion: readonly Change[] = configuration.learners.includes(own) ? [{ kind: "promote", member: own }] : [];
  const changes = [...promotion, ...others.map((member): Change => ({ kind: "remove", member }))];
  const term = (hardState.term + 1) as Term;
  const last = entries.at(-1)?.index ?? base?.index ?? 0;
  const added = changes.map((change, i): Entry => {
    const next = applyChange(configuration, change);
    assert(typeof next !== "string", "every change towards a single-member cluster is valid", { change });
    configuration = next;
    return { index: (last + i + 1) as LogIndex, term, kind: "config", data: encodeConfigData(next, NO_CONTEXT) };
  });
  const commit = (last + added.length) as LogIndex;
  await new Promise<void>((resolve, reject) => {
    storage.append({ hardState: { term, vote: own, commit }, entries: added }, (error) =>
      error === null ? resolve() : reject(error),
    );
  });
  return others;
}
