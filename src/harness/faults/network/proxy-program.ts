/** Chooses the Toxiproxy server for the process runtime: the embedded one or Shopify's. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { ToxiproxyClient } from "../../../toxiproxy/client.ts";
import { LaunchError } from "../../cluster/cluster.ts";
import type { ProxyProgram } from "../../cluster/proxies.ts";
import { onPath, programIn } from "../../host/exec.ts";
import type { ProxyChoice } from "../../model/plan.ts";

/**
 * The embedded server runs as a separate process, so that proxied traffic does not occupy the load generator's event
 * loop.
 */
export const EMBEDDED_TOXIPROXY: ProxyProgram = {
  name: "embedded toxiproxy",
  version: null,
  command: (port, seed) => [
    process.execPath,
    "--enable-source-maps",
    fileURLToPath(new URL("../../../toxiproxy/main.js", import.meta.url)),
    "-host",
    "127.0.0.1",
    "-port",
    String(port),
    "-seed",
    String(seed),
  ],
  connect: (url) => new ToxiproxyClient(url),
};

const REAL_NAME = "toxiproxy-server";

/**
 * Returns the embedded server unless `choice` is "toxiproxy". Shopify's server is taken from TOXIPROXY_SERVER (a path)
 * or the PATH. Throws `LaunchError` if it is not found.
 */
export function proxyProgram(choice: ProxyChoice, environment: NodeJS.ProcessEnv): ProxyProgram {
  if (choice !== "toxiproxy") return EMBEDDED_TOXIPROXY;
  const named = environment["TOXIPROXY_SERVER"] ?? "";
  const binary = named === "" ? onPath(REAL_NAME, environment) : programIn(["."], named);
  if (binary === null)
    throw new LaunchError(
      `cannot find ${named === "" ? `${REAL_NAME} on the PATH` : `program ${named}`}: install Shopify's Toxiproxy, set TOXIPROXY_SERVER to its path, or use --proxy embedded`,
    );
  return {
    name: "Shopify's toxiproxy",
    version: moduleVersion(binary),
    command: (port) => [binary, "-host", "127.0.0.1", "-port", String(port)],
    connect: (url) => new ToxiproxyClient(url),
  };
}

/**
 * Reads the version from Go's build info in the binary: a server built with `go install` reports its version as "git".
 */
function moduleVersion(binary: string): string | null {
  return /\bmod\tgithub\.com\/Shopify\/toxiproxy\/v2\tv(\d[\w.-]*)/.exec(readFileSync(binary, "latin1"))?.[1] ?? null;
}
