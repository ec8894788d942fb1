/** Reads values from a member's Prometheus endpoint. */

const METRICS_TIMEOUT_MS = 2000;

/**
 * The named metrics, each summed over its labels. Omits metrics that the member lacks. Returns null if the request
 * fails.
 */
export async function readMetrics(
  endpoint: string,
  names: readonly string[],
): Promise<ReadonlyMap<string, number> | null> {
  try {
    const response = await fetch(`${endpoint}/metrics`, { signal: AbortSignal.timeout(METRICS_TIMEOUT_MS) });
    const found = new Map<string, number>();
    for (const line of (await response.text()).split("\n")) {
      const [, name = "", value] = /^([a-z_]+)(?:\{.*\})? (\S+)$/.exec(line) ?? [];
      if (names.includes(name)) found.set(name, (found.get(name) ?? 0) + Number(value));
    }
    return found;
  } catch {
    return null;
  }
}
