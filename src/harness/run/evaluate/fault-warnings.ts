/** Converts the faults' observations and the run's warnings into evidence for the verdict. */
import type { RunEvent } from "../../model/events.ts";
import { refusalText, stopTimeoutText } from "../../model/exit-texts.ts";
import { plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";

/** One piece of evidence for each warning. None changes the run's status. */
export function faultWarnings(events: readonly RunEvent[]): readonly Evidence[] {
  return [...metricWarnings(events), ...stopTimeouts(events), ...lateCrashes(events)];
}

/** A correct Go etcd can be that slow too, since it waits for a leadership transfer and then for open requests. */
function stopTimeouts(events: readonly RunEvent[]): readonly Evidence[] {
  const [first, ...later] = events.filter((event) => event.kind === "stop-timed-out");
  if (first === undefined) return [];
  const more = later.length === 0 ? "" : `; ${plural(later.length, "later stop")} ended in the same way`;
  return [{ subject: "graceful stop", kind: "warning", summary: stopTimeoutText(first) + more }];
}

/** A member may read a damaged page late, so only the signature tells whether the damage was the cause. */
function lateCrashes(events: readonly RunEvent[]): readonly Evidence[] {
  return events
    .filter((event) => event.kind === "member-refused")
    .filter(({ uptimeNs }) => uptimeNs !== undefined)
    .map((exit) => ({ subject: `exit of ${exit.member}`, kind: "warning", summary: refusalText(exit) }));
}

function metricWarnings(events: readonly RunEvent[]): readonly Evidence[] {
  return events
    .filter((event) => event.kind === "fault-measured")
    .flatMap(({ fault, figures }) =>
      figures.flatMap(({ warning }): Evidence[] =>
        warning === undefined
          ? []
          : [{ subject: `fault ${fault}`, kind: "warning", summary: `Fault ${fault}: ${warning}` }],
      ),
    );
}
