/** The table of an application's metrics by interval, for the terminal and for the page. */

import { APP_MEASURES, type AppMeasureName, missingCallsText } from "../../metrics/app-measures.ts";
import { isLowerBound } from "../../metrics/lower-bounds.ts";
import { type Scope, scopesOf } from "../../metrics/scopes.ts";
import { formatMetric, NO_VALUE } from "../../model/format.ts";
import { WHOLE_RUN } from "../../model/metric.ts";
import type { Samples } from "../../model/samples.ts";

interface AppTable {
  readonly app: string;
  /** The columns after the interval's name. One that no interval has a value for is left out. */
  readonly columns: readonly { readonly title: string; readonly measure: AppMeasureName }[];
  readonly rows: readonly (readonly string[])[];
  /** A sentence for each interval in which calls may have gone unseen. */
  readonly remarks: readonly string[];
}

export const APP_TABLE_LEGEND: string = `The gateway sees each retry and each keepalive as a call, and leaves out watches, Lock and Campaign. Outage and view lag are those of the worst instance. ≥ marks a lower bound, and ${NO_VALUE} too few samples.`;

const REMARKS_MAX = 3;

/** None for an application that has nothing to show, such as one that never uses the store. */
export function appTables(samples: Samples): readonly AppTable[] {
  const { applications = [], stretches = [] } = samples;
  if (applications.length === 0) return [];
  const names = [...stretches.map(({ name }) => name), ...(stretches.length > 1 ? [WHOLE_RUN] : [])];
  const all = scopesOf(samples).filter(({ subject, where }) => subject === "application" && names.includes(where));
  return applications.flatMap(({ app }) => {
    const scopes = all.filter(({ what }) => what === app);
    const hasValue = (measure: AppMeasureName): boolean => scopes.some((scope) => cellOf(measure, scope) !== NO_VALUE);
    const hasCalls = hasValue("call-errors") || hasValue("call-max");
    const measures = (Object.keys(APP_MEASURES) as AppMeasureName[]).filter(
      (measure) => hasValue(measure) && (hasCalls || APP_MEASURES[measure].qualifiers?.["unseen-calls"] === undefined),
    );
    if (measures.length === 0) return [];
    const remarks = scopes.flatMap((scope) => {
      const reason = hasCalls && scope.where !== WHOLE_RUN ? missingCallsText(scope) : null;
      return reason ? `In ${scope.where}, ${reason}.` : [];
    });
    return {
      app,
      columns: measures.map((measure) => {
        const { label, shortLabel = label } = APP_MEASURES[measure];
        return { title: shortLabel, measure };
      }),
      rows: scopes.map((scope) => [scope.where, ...measures.map((measure) => cellOf(measure, scope))]),
      remarks: remarks.slice(0, REMARKS_MAX),
    };
  });
}

function cellOf(measure: AppMeasureName, scope: Scope): string {
  const { read, unit } = APP_MEASURES[measure];
  const value = read(scope, measure)?.value;
  if (value === undefined) return NO_VALUE;
  return `${isLowerBound(APP_MEASURES[measure], scope) ? "≥" : ""}${unit === "ns" && value === 0 ? "0" : formatMetric({ value, unit })}`;
}
