/** All conformance rows in the order in which they run, and the selection of some by name. */
import { nearest } from "../../base/nearest.ts";
import { RunError } from "../run/error.ts";
import { GATEWAY_SERVED, gatewayRowsOf, isGatewayRow } from "./gateway.ts";
import { groupOf, type Row } from "./row.ts";
import { AUTH_ROWS } from "./rows/auth.ts";
import { COMPACT_ROWS } from "./rows/compact.ts";
import { CONSISTENCY_ROWS } from "./rows/consistency.ts";
import { ELECTION_ROWS, LOCK_ROWS } from "./rows/coordination.ts";
import { DELIVERY_ROWS } from "./rows/delivery.ts";
import { DURABILITY_ROWS, POWER_LOSS_ROW } from "./rows/durability.ts";
import { LEASE_ROWS } from "./rows/lease.ts";
import { MAINTENANCE_ROWS, MEMBER_ROWS } from "./rows/maintenance.ts";
import { QUORUM_ROWS } from "./rows/quorum.ts";
import { RANGE_ROWS } from "./rows/range.ts";
import { TLS_ROWS } from "./rows/tls.ts";
import { TOKEN_ROWS } from "./rows/token.ts";
import { TXN_ROWS } from "./rows/txn.ts";
import { WATCH_ROWS } from "./rows/watch.ts";
import { DELETE_ROWS, KEY_ROWS, PUT_ROWS } from "./rows/write.ts";

/** The rows that change the whole cluster come last, so that a store that they break has already shown the rest. */
export const ROWS: readonly Row[] = [
  ...RANGE_ROWS,
  ...PUT_ROWS,
  ...DELETE_ROWS,
  ...KEY_ROWS,
  ...TXN_ROWS,
  ...WATCH_ROWS,
  ...LEASE_ROWS,
  ...LOCK_ROWS,
  ...ELECTION_ROWS,
  ...CONSISTENCY_ROWS,
  ...DELIVERY_ROWS,
  ...MAINTENANCE_ROWS,
  ...COMPACT_ROWS,
  ...MEMBER_ROWS,
  ...AUTH_ROWS,
  ...QUORUM_ROWS,
  ...DURABILITY_ROWS,
  ...TLS_ROWS,
  ...TOKEN_ROWS,
];

export const ROWS_WITH_GATEWAY: readonly Row[] = [...ROWS, ...gatewayRowsOf(ROWS)];

interface Selection {
  /** Row IDs, groups, "kubernetes", "cluster-wide" or "slow". Default: all rows. */
  readonly only?: readonly string[] | undefined;
  readonly skip?: readonly string[] | undefined;
  readonly powerLoss?: boolean | undefined;
  readonly gateway?: boolean | undefined;
}

export function tagsOf({ kubernetes, clusterWide, slow }: Row): readonly string[] {
  return [kubernetes && "kubernetes", clusterWide && "cluster-wide", slow && "slow"].filter((tag) => tag !== undefined);
}

/** The names by which `--only` and `--skip` select the row. */
export function namesOf(row: Row): readonly string[] {
  const inherited = row.original === undefined ? [] : [row.original.id, groupOf(row.original)];
  return [row.id, groupOf(row), ...tagsOf(row), ...inherited];
}

/** The rows of a complete run, on which the verdicts rest. */
export function completeRows({ powerLoss, gateway }: Selection): readonly Row[] {
  return (gateway ? ROWS_WITH_GATEWAY : ROWS).filter((row) => powerLoss || row !== POWER_LOSS_ROW);
}

/** The rows to run. Throws `RunError` for an unknown name, and if a requested test or every row is left out. */
export function selectRows(selection: Selection): readonly Row[] {
  const { only, skip = [], powerLoss, gateway } = selection;
  const known = [...new Set(ROWS_WITH_GATEWAY.flatMap(namesOf))];
  for (const name of [...(only ?? []), ...skip].filter((one) => !known.includes(one))) {
    const suggestion = nearest(name, known);
    const advice = suggestion === null ? "--list shows them" : `did you mean ${suggestion}?`;
    throw new RunError(`there is no row or group "${name}"; ${advice}`, "usage");
  }
  if (only?.includes(POWER_LOSS_ROW.id) && !powerLoss)
    throw new RunError(`${POWER_LOSS_ROW.id} requires --power-loss`, "usage");
  const ofGateway = only?.find((name) => !ROWS.some((row) => namesOf(row).includes(name)));
  if (ofGateway !== undefined && !gateway) throw new RunError(`${ofGateway} requires --gateway`, "usage");
  const isIn = (row: Row, names: readonly string[]): boolean => namesOf(row).some((name) => names.includes(name));
  const rows = completeRows(selection).filter((row) => (only === undefined || isIn(row, only)) && !isIn(row, skip));
  if (rows.length === 0) throw new RunError("--only and --skip leave no row to test", "usage");
  if (powerLoss && !rows.includes(POWER_LOSS_ROW))
    throw new RunError(`--power-loss has no effect, because --only or --skip leaves out ${POWER_LOSS_ROW.id}`, "usage");
  return withPrerequisites(rows);
}

/** The rows in their order, with the one that finds the gateway if any of them goes through it. */
export function withPrerequisites(rows: readonly Row[]): readonly Row[] {
  return ROWS_WITH_GATEWAY.filter((row) => rows.includes(row) || (row === GATEWAY_SERVED && rows.some(isGatewayRow)));
}
