/** Turns the warnings that faults recorded into evidence. */
import type { RunEvent } from "../../model/events.ts";
import type { Evidence } from "../../model/outcome.ts";

/** One piece of evidence for each warning. None changes the run's status. */
export function faultWarnings(events: readonly RunEvent[]): readonly Evidence[] {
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
