/** The badge that shows a status on any page. */
import type { Status } from "../../model/outcome.ts";
import { type Html, html } from "./html.ts";

const CLASSES = { PASS: "valid", FAIL: "invalid", INCONCLUSIVE: "unknown" } as const;

export function statusBadge(status: Status): Html {
  return html`<span class="badge ${CLASSES[status]}">${status}</span>`;
}
