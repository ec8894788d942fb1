/** The line in the head of every page that says which stores and builds it is about, and when they were tested. */

import { distinctStores, type TestedStore, testedStoreText } from "../../model/build.ts";
import { plural } from "../../model/format.ts";
import { startTimeOf } from "../text/dates.ts";
import { type Html, html } from "./html.ts";

export interface Provenance {
  readonly stores: readonly TestedStore[];
  /** What was done to them, in a few words: "conformance test". */
  readonly about?: string | undefined;
  /** When that began, in ISO 8601. If it is absent, `saveResult` adds the start of the command. */
  readonly startedAt?: string | undefined;
}

const STORES_MAX = 4;

/** For example "etcd-ts, build 0.1.0 (f09421d) · conformance test · Fri 18 Dec 2026, 02:00 UTC". */
export function provenanceText({ stores, about, startedAt = "" }: Provenance): string {
  const all = distinctStores(stores);
  const startedMs = Date.parse(startedAt);
  return [
    ...all.slice(0, STORES_MAX).map(testedStoreText),
    ...(all.length > STORES_MAX ? [plural(all.length - STORES_MAX, "more build")] : []),
    ...(about ? [about] : []),
    // The stored date of an earlier release is any text.
    ...(Number.isNaN(startedMs) ? [] : [startTimeOf({ startedAt: new Date(startedMs).toISOString() })]),
  ].join(" · ");
}

export function provenanceHtml(provenance: Provenance): Html {
  return html`<span class="soft provenance">${provenanceText(provenance)}</span>`;
}
