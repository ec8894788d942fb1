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
const SEPARATOR = " · ";

/** For example "etcd-ts, build 0.1.0 (f09421d) · conformance test · Fri 18 Dec 2026, 02:00 UTC". */
export function provenanceText(provenance: Provenance): string {
  return [subjectText(provenance), dateText(provenance)].filter(Boolean).join(SEPARATOR);
}

export function provenanceHtml(provenance: Provenance): Html {
  const [subject, date] = [subjectText(provenance), dateText(provenance)];
  return html`<span class="soft provenance">${subject}${subject && date ? SEPARATOR : ""}<time>${date}</time></span>`;
}

function subjectText({ stores, about }: Provenance): string {
  const all = distinctStores(stores);
  return [
    ...all.slice(0, STORES_MAX).map(testedStoreText),
    ...(all.length > STORES_MAX ? [plural(all.length - STORES_MAX, "more build")] : []),
    ...(about ? [about] : []),
  ].join(SEPARATOR);
}

/** Null if the stored text is no date. */
function dateText({ startedAt = "" }: Provenance): string | null {
  const startedMs = Date.parse(startedAt);
  return Number.isNaN(startedMs) ? null : startTimeOf({ startedAt: new Date(startedMs).toISOString() });
}
