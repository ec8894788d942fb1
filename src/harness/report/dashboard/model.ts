/** The data that the dashboard embeds for its script. The script imports these types, so they must not need Node's. */
import type { Metric } from "../../model/metric.ts";

/**
 * All runs, so that the script can compare any two. Stored as one list per field, in suite-run order, which compresses
 * well.
 */
export interface DashboardData {
  /** The reports folder, as it was given on the command line. */
  readonly folder: string;
  readonly suites: readonly SuiteData[];
}

interface SuiteData {
  /** The start times, for display and as ISO 8601. */
  readonly suiteRuns: readonly string[];
  readonly starts: readonly string[];
  readonly rows: readonly RowData[];
}

export interface RowData {
  readonly label: string;
  readonly versions: readonly (string | null)[];
  /** The id of the plan's version. */
  readonly plans: readonly (string | null)[];
  readonly headlines: readonly (string | null)[];
  readonly commands: readonly (string | null)[];
  /** Report paths; null if the report no longer exists. */
  readonly reports: readonly (string | null)[];
  readonly metrics: readonly MetricData[];
}

export interface MetricData extends Pick<Metric, "name" | "unit" | "better"> {
  readonly values: readonly (number | null)[];
  /** By what may have distorted them, such as "the host stalled", the indexes of the values. Absent if none has any. */
  readonly caveats?: Readonly<Record<string, readonly number[]>>;
  /** Each method of measurement, from the index at which it began. Only values of one method are comparable. */
  readonly methods: readonly (readonly [from: number, method: string])[];
  /** The largest logarithmic ratio of two values that counts as noise. Null if there are too few values to tell. */
  readonly noise: number | null;
}
