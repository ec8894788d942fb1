/** Reads values from a member's Prometheus endpoint. */
import { Exposition } from "../base/exposition.ts";

const METRICS_TIMEOUT_MS = 2000;

/** Reads the named metrics. Returns null if the request fails. */
export async function readMetrics(endpoint: string, names: readonly string[]): Promise<Exposition | null> {
  try {
    // Node's fetch never settles if it times out while it inflates a body that has arrived whole.
    const headers = { "accept-encoding": "identity" };
    const response = await fetch(`${endpoint}/metrics`, { headers, signal: AbortSignal.timeout(METRICS_TIMEOUT_MS) });
    return new Exposition(await response.text(), names);
  } catch {
    return null;
  }
}
