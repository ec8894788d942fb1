/** Words a summary that is shown beside its status. */
import type { Status } from "../../model/outcome.ts";

/** "Inconclusive: " or "Inconclusive (CHECK): ", at the start or after a subject. */
const OWN_STATUS = /(?<=^|: )Inconclusive(?: \(([^)]+)\))?: /g;

/** A doubt's summary calls itself inconclusive, because it may stand alone. Beside that status, the word goes. */
export function besideStatus(status: Status, summary: string): string {
  if (status !== "INCONCLUSIVE") return summary;
  return summary.replaceAll(OWN_STATUS, (_, check?: string) => (check === undefined ? "" : `${check}: `));
}
