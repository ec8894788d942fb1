/**
 * The situations that every check of an application needs: that it used the store, and did so in time for a fault.
 * A program that ignores its endpoints would otherwise survive every fault, and pass.
 */

import type { RunEvent } from "../../model/events.ts";
import { formatTimestamp } from "../../model/format.ts";
import type { Situation } from "../../model/verdict.ts";
import { faultTimes } from "../metrics/holds.ts";
import { type App, instanceNames } from "../model/app.ts";
import { type AppRecord, recordsOfKind } from "../model/checks.ts";
import { whyUnobserved } from "../model/traffic.ts";

type Missed = Omit<Situation, "app"> & { readonly isRequired: boolean };

/** The evidence about all applications of a run. */
interface RunOfApps {
  readonly planned: readonly App[];
  readonly records: readonly AppRecord[];
  readonly events: readonly RunEvent[];
}

/**
 * The contact that one application lacks, if any. A sidecar, or a client of the application under test, never connects
 * to the store. The contact of another application is then enough, and its own lack is only a warning.
 */
export function missedContact(app: App, run: RunOfApps): readonly Missed[] {
  const has = ({ name }: App, kind: AppRecord["kind"]): boolean =>
    run.records.some((record) => record.app === name && record.kind === kind);
  const needsStore = app.leads !== undefined || app.view !== undefined || has(app, "connected");
  const isCovered =
    !needsStore && run.planned.some((other) => has(other, "contact") && missedOwnContact(other, run).length === 0);
  return missedOwnContact(app, run).map((missed) => ({ ...missed, isRequired: !isCovered }));
}

/** Earlier releases did not record contact, so their runs lack none. */
function missedOwnContact(app: App, { planned, records: all, events }: RunOfApps): readonly Omit<Situation, "app">[] {
  const records = all.filter((record) => record.app === app.name);
  if (!records.some(({ kind }) => kind === "tapped")) return [];
  const contacts = recordsOfKind(records, "contact");
  const connections = recordsOfKind(records, "connected");
  // Up to 0.3.0, `other` included status requests, which a program may send long before it begins its work.
  const first = contacts.find(({ traffic }) => traffic !== "other") ?? contacts[0];
  if (first === undefined) {
    const seen =
      connections.length === 0
        ? "no instance connected"
        : "its connections had none, and status requests do not count: check TLS and credentials";
    const needs = `a request that is seen to succeed (${whyUnobserved(records) ?? seen})`;
    return [{ tests: "its use of the store", needs, arose: false }];
  }
  const foreign = planned.filter((other) => other !== app).flatMap(instanceNames);
  const faults = faultTimes(events).filter(({ members }) => !members.some((name) => foreign.includes(name)));
  // The fault itself may have held up the first response.
  const hasMetFault = faults.some(
    ({ startNs, endNs }) => first.atNs <= endNs || connections.some(({ atNs }) => startNs <= atNs && atNs <= endNs),
  );
  if (faults.length === 0 || hasMetFault) return [];
  const needs = `contact with the store before the last fault ends (the first was at ${formatTimestamp(first.atNs)})`;
  return [{ tests: "its behaviour under faults", needs, arose: false }];
}

/** The instances that were never seen to use the store, although others were. A standby may be such an instance. */
export function instancesWithoutContact(records: readonly AppRecord[]): readonly Missed[] {
  const active = new Set(recordsOfKind(records, "contact").map(({ instance }) => instance));
  const tapped = new Set(recordsOfKind(records, "tapped").map(({ instance }) => instance));
  if (active.size === 0) return [];
  const needs = "a request of that instance that is seen to succeed";
  return [...tapped]
    .filter((name) => !active.has(name))
    .map((tests) => ({ tests, needs, arose: false, isRequired: false }));
}
