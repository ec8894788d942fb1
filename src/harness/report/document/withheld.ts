/** Tells the reader of a result whose evidence lacks an application's values how to see them. */
import { publicSettingsAdvice } from "../../secrets/known.ts";
import { nextStepsOf } from "./head.ts";
import type { ResultDocument } from "./result.ts";

/** Adds that advice to a redacted document, once for each of its media. */
export function withPublicSettingsAdvice(document: ResultDocument): ResultDocument {
  const { headline, proof, outcome, next = nextStepsOf(outcome), stepsOfFailures = [], json } = document;
  const [text] = publicSettingsAdvice([headline, proof, outcome]);
  if (text === undefined) return document;
  const reason = outcome.reasons.find((one) => publicSettingsAdvice(one).length > 0) ?? outcome.reasons[0];
  return {
    ...document,
    next: [...next, { text }],
    stepsOfFailures: [...stepsOfFailures, ...(reason ? [{ subject: reason.subject, steps: [{ text }] }] : [])],
    json: { ...json, advice: text },
  };
}
