/** Servers that damage a restored backup at their first start. The simulator restores none, so it does not run them. */

import type { MemberStorage } from "../etcd/member/storage.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import type { MutantName } from "./names.ts";

type StoreBuffer = MemberStorage["buffer"];

/** `changes` has the row keys of the store's changes, oldest first. */
type Damage = (buffer: StoreBuffer, changes: readonly Uint8Array[]) => void;

export const RESTORE_MUTANTS: Readonly<Partial<Record<MutantName, MutationHooks>>> = {
  // What remains is a true prefix, but too old.
  "restore-short": damaging((buffer, changes) => {
    for (const change of changes.slice(changes.length >> 1)) buffer.delete("key", change);
  }),
  // The revision is right, but not the keys.
  "restore-gap": damaging((buffer, changes) => {
    for (const change of changes.slice(changes.length >> 1, -1)) buffer.delete("key", change);
  }),
  // The bump is stored only as this compaction.
  "restore-unbumped": damaging((buffer) => buffer.delete("meta", new TextEncoder().encode("scheduledCompactRev"))),
  "restore-old-members": listingOldMembers(),
  // The keys of the leases remain, and never expire.
  "restore-no-leases": damaging((buffer) => {
    for (const row of rowsOf(buffer, "lease")) buffer.delete("lease", row);
  }),
  // Root keeps its role, so that the cluster can still be operated.
  "restore-no-roles": damaging((buffer) => {
    for (const row of rowsOf(buffer, "auth")) {
      const name = new TextDecoder().decode(row);
      if (name.startsWith("authRoles/") && name !== "authRoles/root") buffer.delete("auth", row);
    }
  }),
};

export function restoreMutantOf(name: string): MutationHooks | null {
  return Object.entries(RESTORE_MUTANTS).find(([own]) => own === name)?.[1] ?? null;
}

/** A restored member lists each member twice, as if the backup's had been kept. */
function listingOldMembers(): MutationHooks {
  let isRestored = false;
  return {
    ...damaging(() => {
      isRestored = true;
    }),
    membership(_, { members }) {
      const list = members.list.bind(members);
      if (isRestored) members.list = () => [...list(), ...list()];
      return {};
    },
  };
}

function damaging(damage: Damage): MutationHooks {
  return {
    member(options) {
      const { storage } = options;
      const changes = rowsOf(storage.buffer, "key");
      // Only a restored member has keys before its first election.
      if (changes.length === 0 || storage.hardState.term > 1) return options;
      // Discard the index that was built from the intact store.
      storage.takeLoader?.();
      damage(storage.buffer, changes);
      return options;
    },
  };
}

function rowsOf(buffer: StoreBuffer, bucket: "key" | "lease" | "auth"): readonly Uint8Array[] {
  const rows: Uint8Array[] = [];
  buffer.scan(bucket, {}, (row) => void rows.push(Uint8Array.from(row)));
  return rows;
}
