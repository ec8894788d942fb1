/** Shows what the user's own tests have recorded: a lane for the timeline, marks for failures, and a section. */

import type { RunEvent } from "../../model/events.ts";
import { clip, formatDuration, formatTimestamp } from "../../model/format.ts";
import { type EndedTest, failedTests, testResultText } from "../../model/tests.ts";
import { statusBadge } from "../document/badge.ts";
import { type Html, html } from "../document/html.ts";
import { factTable, folded } from "../document/table.ts";
import type { LaneSet, Mark } from "../plot/model.ts";
import { bundled, nearestTo, omissionNote, SHOWN_MAX } from "./abridge.ts";

const [EVENT, PASSED] = [0, 1];
const LABEL_MAX = 120;
const ROWS_OPEN = 12;

export function testLanes(events: readonly RunEvent[]): LaneSet {
  const own = events
    .filter((event) => event.kind === "test-event")
    .map(({ atNs, endNs = atNs, text }) => ({ from: atNs, to: endNs, key: EVENT, label: clip(text, LABEL_MAX) }));
  const unfailed = events.filter((event) => event.kind === "test-ended").filter(({ error }) => error === undefined);
  const passed = unfailed.map(({ atNs, test }) => ({
    from: atNs,
    to: atNs,
    key: PASSED,
    label: clip(test, LABEL_MAX),
  }));
  if (own.length + passed.length === 0) return { keys: [], lanes: [] };
  const rows = [bundled(own, "events"), bundled(passed, "tests")].filter(({ length }) => length > 0);
  const ended = unfailed.every(({ ending }) => ending === undefined) ? "test passed" : "test did not fail";
  const keys = [
    { label: "test's event", colour: "var(--series-0)" },
    { label: ended, colour: "var(--valid)" },
  ];
  return { keys, lanes: [{ label: "test", longLabels: "overflow", rows }] };
}

/** A failure crosses every chart, so that the reader sees what preceded it. */
export function failedTestMarks(events: readonly RunEvent[]): readonly Mark[] {
  return shownFailures(events).map(({ atNs }) => ({ at: atNs, kind: "alert", label: "test failed", target: "test" }));
}

/** The errors of the failed tests, and then all that the tests have recorded. Null if that is nothing. */
export function testSection(events: readonly RunEvent[]): Html | null {
  const recorded = events.filter((event) => event.kind === "test-event" || event.kind === "test-ended");
  if (recorded.length === 0) return null;
  const failed = shownFailures(events);
  const errors = failed.map(({ test, error }) => {
    const lines = [error?.message, ...(error?.stack ?? []).map((frame) => `    ${frame}`)];
    return html`<p>${statusBadge("FAIL")} <b>${test}</b></p><pre>${lines.join("\n")}</pre>`;
  });
  const shown = nearestTo([0, ...failed.map(({ atNs }) => atNs)], recorded, ({ atNs }) => atNs);
  const rows = shown.map((event) => {
    if (event.kind === "test-ended") return [formatTimestamp(event.atNs), testResultText(event)] as const;
    const { atNs, endNs, text } = event;
    const duration = endNs === undefined ? null : html` <span class="soft">for ${formatDuration(endNs - atNs)}</span>`;
    return [formatTimestamp(atNs), html`${text}${duration}`] as const;
  });
  return html`${errors}<div class="events">${omissionNote(shown, recorded, "events")}${folded(rows, ROWS_OPEN, "events", factTable)}</div>`;
}

function shownFailures(events: readonly RunEvent[]): readonly EndedTest[] {
  return failedTests(events).slice(0, SHOWN_MAX);
}
