/** One thing that a run recorded and that an operator would call an incident, although no guarantee forbids it. */

export interface Statement {
  /** Who had it, how large it was, and during which fault. It continues the label, and has no full stop. */
  readonly text: string;
  /** The metric that has the value in `text`, unless that says otherwise. A threshold must be able to name it. */
  readonly metric: string;
}

/** It leaves out what the fault itself implies, and what a healthy failover shows. */
export interface Impact extends Statement {
  /** The name of its line in the terminal, such as "errors". At most 8 characters keep the block aligned. */
  readonly label: string;
  /** The lesser symptoms of the same subject, which share its line. */
  readonly also?: readonly Statement[];
}

export function statementsOf(impact: Impact): readonly Statement[] {
  return [impact, ...(impact.also ?? [])];
}
