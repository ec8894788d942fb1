/** Decides where each qualifier of a run's environment is displayed. */
import { type Caveat, caveatOf } from "../../model/caveats.ts";
import { warningText } from "../../model/qualifier-texts.ts";
import type { Environment } from "../../model/samples.ts";

interface EnvironmentRemarks {
  /** What only qualifies the metrics. */
  readonly caveats: readonly Caveat[];
  /** What the user can act on. */
  readonly warnings: readonly string[];
  /** The detail of `limitText`, and of a rate that is marked ≥. */
  readonly notes: readonly string[];
}

export function environmentRemarks({ qualifiers = [] }: Pick<Environment, "qualifiers">): EnvironmentRemarks {
  const caveats: Caveat[] = [];
  const warnings: string[] = [];
  const notes: string[] = [];
  for (const qualifier of qualifiers) {
    const text = warningText(qualifier);
    switch (qualifier.kind) {
      case "in-memory":
      case "profiled":
        caveats.push(caveatOf(qualifier.kind, text));
        break;
      case "generator-saturated":
        if (!qualifier.lackedCpu) notes.push(text);
        break;
      case "warming-up":
        notes.push(text);
        break;
      default:
        warnings.push(text);
    }
  }
  return { caveats, warnings, notes };
}
