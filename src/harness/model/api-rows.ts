/**
 * The names of the rows of `faultline conformance`. A target says in these terms what its store lacks, and the parts of
 * a plan say in them what they send.
 */

const ROWS_BY_GROUP = {
  range: [
    "key",
    "missing",
    "prefix",
    "interval",
    "from-key",
    "byte-order",
    "limit",
    "pages",
    "revision",
    "revision-header",
    "future-revision",
    "error-code",
    "count-only",
    "keys-only",
    "serializable",
    "sort-key",
    "sort-target",
    "revision-filters",
    "empty-key",
    "stream",
  ],
  put: ["create", "overwrite", "prev-kv", "ignore-value", "ignore-lease", "unknown-lease", "empty-key"],
  delete: ["key", "missing", "range", "prev-kv"],
  key: ["version", "recreate", "binary-value", "large-value", "too-large", "consecutive-revisions"],
  txn: [
    "create",
    "create-conflict",
    "update",
    "update-conflict",
    "update-deleted",
    "delete",
    "delete-conflict",
    "delete-deleted",
    "delete-missing",
    "compaction-key",
    "compare-value",
    "compare-revisions",
    "compare-lease",
    "compare-range",
    "failure-branch",
    "several-writes",
    "read-only",
    "nested",
    "abort",
    "duplicate-key",
    "operation-limit",
  ],
  watch: [
    "key",
    "prefix",
    "now",
    "history",
    "future",
    "prev-kv",
    "no-prev-kv",
    "filters",
    "transaction",
    "cancel",
    "chosen-id",
    "empty-range",
    "fragment",
    "progress-request",
  ],
  lease: [
    "grant",
    "distinct-ids",
    "chosen-id",
    "attach",
    "time-to-live",
    "keep-alive",
    "revoke",
    "revoke-unknown",
    "list",
    "expiry",
    "renewal",
  ],
  lock: ["unlock", "exclusion", "lost-lease"],
  election: ["campaign", "proclaim", "resign"],
  consistency: ["reads", "lists", "compare-and-swap", "put-delete", "concurrent-puts", "transactions", "serializable"],
  delivery: ["complete", "catch-up", "progress-not-ahead", "progress-not-behind"],
  maintenance: [
    "status",
    "status-raft",
    "header",
    "health",
    "alarm",
    "defragment",
    "hash",
    "hash-kv",
    "snapshot",
    "move-leader",
    "downgrade",
  ],
  compact: ["keeps", "physical", "no-silent-gap", "range", "watch", "watch-delete", "watch-synced", "invalid"],
  member: ["list", "unknown", "learner"],
  auth: ["status", "roles", "users", "login", "permissions"],
  quorum: ["require-leader"],
  durability: ["kill", "power-loss", "rewritten-key"],
  tls: [
    "no-certificate",
    "foreign",
    "expired",
    "revoked",
    "split-no-certificate",
    "split-foreign",
    "split-expired",
    "split-revoked",
    "common-name",
  ],
  token: ["forged", "expired", "no-user", "no-revision"],
} as const;

type Group = keyof typeof ROWS_BY_GROUP;
export type ApiRow = { [Name in Group]: `${Name}.${(typeof ROWS_BY_GROUP)[Name][number]}` }[Group];

export const API_GROUPS = Object.keys(ROWS_BY_GROUP) as readonly Group[];
export const API_ROWS: readonly ApiRow[] = API_GROUPS.flatMap((group) =>
  ROWS_BY_GROUP[group].map((name) => `${group}.${name}` as ApiRow),
);

/** The rows that these names of rows and groups stand for, each once and in the catalogue's order. */
export function rowsNamed(names: readonly string[]): readonly ApiRow[] {
  return API_ROWS.filter((row) => names.some((name) => row === name || row.startsWith(`${name}.`)));
}

/** The shortest list that stands for these rows: a complete group is named in place of its rows. */
export function namesOfRows(rows: readonly ApiRow[]): readonly string[] {
  return API_GROUPS.flatMap((group): readonly string[] => {
    const all = rowsNamed([group]);
    const listed = all.filter((row) => rows.includes(row));
    return listed.length === all.length ? [group] : listed;
  });
}
