/** Compares the attempts of `api.permissions` with the rights that their callers had at the time. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { CustomRecord } from "../../model/history.ts";
import {
  type AttemptEntry,
  type GuardedRequest,
  PERMISSIONS_ENTRY,
  type PermissionsEntry,
  type RightsEntry,
} from "../../model/permissions.ts";
import type { CounterexampleStep, Finding } from "../../model/verdict.ts";
import { type Findings, findingOf, plainStep } from "../findings.ts";
import { callText, rangeText } from "../steps.ts";
import { mayBeDenied, type Need, narrowest, unmetNeed } from "./needs.ts";

type Rights = RightsEntry & { readonly fromNs: number };

/** What the attempts so far have shown. It survives JSON. */
export interface PermissionsState {
  /** The rights that a later attempt can have met, the oldest first. Empty without `api.permissions`. */
  readonly rights: readonly Rights[];
  /** The numbers of attempts that were rightly served, and rightly denied. */
  readonly served: number;
  readonly denied: number;
  /** The requests of the final sweep that got no response. Absent if there are none. */
  readonly unanswered?: readonly string[];
  /** The same for those that were refused for a reason other than rights. */
  readonly refused?: readonly string[];
  /** The error of each kind of request to which a caller without the rights got the same response as root. */
  readonly unrecognized?: Readonly<Record<string, string>>;
}

export const NO_ATTEMPTS: PermissionsState = { rights: [], served: 0, denied: 0 };

const CALLERS = { restricted: "the restricted user", anonymous: "a client without a login" } as const;
const CREDENTIALS = { login: "a login", root: "the role root", password: "the user's password" } as const;

/**
 * Adds a finding for each response that is wrong under all the rights that its caller can have had during the attempt.
 * Rights that ended before `settledNs` are not carried on.
 */
export function checkAttempts(
  custom: readonly CustomRecord[],
  earlier: PermissionsState,
  settledNs: number,
  findings: Findings,
): PermissionsState {
  const rights = [...earlier.rights];
  const indexAt = (ns: number): number => partitionPoint(rights, ({ fromNs }) => fromNs < ns) - 1;
  const untested: { unanswered?: readonly string[]; refused?: readonly string[] } = {};
  let { served, denied, unrecognized } = earlier;
  for (const record of custom.filter(({ name }) => name === PERMISSIONS_ENTRY)) {
    const entry = record.data as PermissionsEntry;
    if (entry.kind === "rights") {
      rights.push({ ...entry, fromNs: record.endNs });
      continue;
    }
    if (entry.kind !== "attempt" && entry.kind !== "unrecognized") {
      untested[entry.kind] = entry.requests;
      continue;
    }
    const first = indexAt(record.startNs);
    if (first < 0) continue;
    const unmet = rights
      .slice(first)
      .flatMap(({ grants, changing }) => (changing === undefined ? [grants] : [[...grants, changing], grants]))
      .map((grants) => unmetNeed(entry, grants));
    const need = unmet.includes(null) ? null : narrowest(unmet as Need[]);
    if (entry.kind === "unrecognized") {
      if (need !== null) unrecognized = { ...unrecognized, [entry.request.kind]: entry.error };
      continue;
    }
    const isPermitted = unmet.every((one) => one === null) && !mayBeDenied(entry);
    if (need === null && !isPermitted) continue;
    if (isPermitted !== (entry.denial === null)) findings.addFinding(wrongResponse(record, entry, need));
    else if (isPermitted) served++;
    else denied++;
  }
  return {
    ...earlier,
    ...untested,
    ...(unrecognized && { unrecognized }),
    rights: rights.slice(Math.max(0, indexAt(settledNs))),
    served,
    denied,
  };
}

/** `need` is what the caller lacked, or null if it was denied although it lacked nothing. */
function wrongResponse(record: CustomRecord, attempt: AttemptEntry, need: Need | null): Finding {
  const { caller, member, request, leasedKey, denial } = attempt;
  const sent = requestText(request) + (leasedKey === undefined ? "" : ` (the lease has the key ${leasedKey})`);
  const step: CounterexampleStep = {
    ...plainStep(CALLERS[caller], record, sent, denial ?? "no denial"),
    member,
    outcome: denial === null ? "ok" : "failed",
  };
  const text =
    need === null
      ? `${member} denied ${CALLERS[caller]} a request that its rights cover: ${sent}`
      : `${member} accepted from ${CALLERS[caller]} a request that needs ${needText(need)}: ${sent}`;
  const name = need?.breach ?? "wrong denial";
  return findingOf({ text: `${name}: ${text}`, class: name }, step);
}

function needText(need: Need): string {
  return "range" in need ? `the right to ${need.right} ${rangeText(need.range)}` : CREDENTIALS[need.right];
}

function requestText(request: GuardedRequest): string {
  const { kind } = request;
  if (kind === "range" || kind === "put" || kind === "delete" || kind === "txn") return callText(request);
  if ("key" in request) return `${kind} ${rangeText(request)}`;
  return "lease" in request ? `${kind} ${request.lease}` : kind;
}
