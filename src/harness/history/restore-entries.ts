/** Validates the custom entries of a restore, on which the checks of both histories rest. */

import {
  RESTORE_ENTRY,
  RESTORED_PAGE_ENTRY,
  type Restore,
  type RestoredMetadata,
  type RestoredPage,
} from "../model/restore.ts";
import {
  boolean,
  type Fields,
  integer,
  listOf,
  nonNegative,
  object,
  oneOf,
  optional,
  readKeyedValue,
  text,
} from "./fields.ts";

/** The data of a custom entry. That of any other than a restore is returned as it is. Throws `RecordError`. */
export function readCustomData({ name, data }: Fields): unknown {
  if (name === RESTORE_ENTRY) return readRestore(object(data, "data"));
  return name === RESTORED_PAGE_ENTRY ? readPage(object(data, "data")) : (data ?? null);
}

function readRestore(fields: Fields): Restore {
  return {
    from: oneOf(fields, "from", ["backup", "member"]),
    member: text(fields, "member"),
    shownRevision: integer(fields, "shownRevision"),
    bump: nonNegative(fields, "bump"),
    keptRevision: integer(fields, "keptRevision"),
    revision: integer(fields, "revision"),
    isCompacted: boolean(fields, "isCompacted"),
    listedMembers: nonNegative(fields, "listedMembers"),
    startedMembers: nonNegative(fields, "startedMembers"),
    client: nonNegative(fields, "client"),
    ...optional(fields, "metadata", (_, name) => readMetadata(object(fields[name], name))),
  };
}

function readMetadata(fields: Fields): RestoredMetadata {
  const readLease = (item: Fields): RestoredMetadata["leases"][number] => ({
    lease: text(item, "lease"),
    isRestored: boolean(item, "isRestored"),
  });
  const readChange = (item: Fields): RestoredMetadata["changedAuth"][number] => ({
    entry: text(item, "entry"),
    listed: text(item, "listed"),
    restored: text(item, "restored"),
  });
  return {
    listedNs: nonNegative(fields, "listedNs"),
    savedNs: nonNegative(fields, "savedNs"),
    leases: listOf(fields, "leases", readLease, true),
    authEntries: nonNegative(fields, "authEntries"),
    changedAuth: listOf(fields, "changedAuth", readChange, true),
  };
}

function readPage(fields: Fields): RestoredPage {
  return { revision: integer(fields, "revision"), kvs: listOf(fields, "kvs", readKeyedValue, true) };
}
