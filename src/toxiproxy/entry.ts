/** The embedded Toxiproxy as a program, with the flags of Shopify's `toxiproxy-server`. */

import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { readText } from "../base/text.ts";
import { nodeClock } from "../env/node/clock.ts";
import { exitAfterOutput, exitNow } from "../env/node/exit.ts";
import { formatAddress } from "./address.ts";
import { createApi, VERSION } from "./api.ts";
import { EventLog } from "./events.ts";
import { decode } from "./json.ts";
import { Log } from "./log.ts";
import { Metrics } from "./metrics.ts";
import { Proxies } from "./proxies.ts";

const USAGE_EXIT_CODE = 64;
const ENVIRONMENT_EXIT_CODE = 69;

const USAGE = `Usage of toxiproxy:
  -host string        host for the HTTP API to listen on (default "localhost")
  -port string        port for the HTTP API to listen on (default "8474")
  -config string      JSON file with proxies to create on startup
  -seed int           seed for toxicity, jitter and slicing (default 1)
  -proxy-metrics      serve per-proxy byte counters at /metrics
  -runtime-metrics    serve process metrics at /metrics
  -version            print the version
If TOXIPROXY_TOKEN is set, the HTTP API is served only under /TOKEN/.
`;

const ON = /^(--(?:proxy-metrics|runtime-metrics|version|help))=true$/;
const OFF = /^--(?:proxy-metrics|runtime-metrics|version|help)=false$/;

interface Flags {
  readonly host: string;
  readonly port: number;
  readonly seed: number;
  readonly config: string | null;
  readonly token: string | undefined;
  readonly metrics: { readonly proxy: boolean; readonly runtime: boolean };
  readonly print: "version" | "usage" | null;
}

/**
 * Parses flags in Go's syntax: one dash or two, "-port 1" or "-port=1", "-version" or "-version=true". Throws Error.
 */
function readFlags(argv: readonly string[]): Flags {
  const long = argv.map((argument) => argument.replace(/^-(?=[a-z])/, "--"));
  const args = long.filter((argument) => !OFF.test(argument)).map((argument) => argument.replace(ON, "$1"));
  const { values } = parseArgs({
    args,
    options: {
      host: { type: "string", default: "localhost" },
      port: { type: "string", default: "8474" },
      config: { type: "string" },
      seed: { type: "string", default: "1" },
      "proxy-metrics": { type: "boolean", default: false },
      "runtime-metrics": { type: "boolean", default: false },
      version: { type: "boolean", default: false },
      help: { type: "boolean", short: "h", default: false },
    },
  });
  const port = Number(values.port);
  const seed = Number(values.seed);
  if (!Number.isInteger(port) || port < 0 || port > 65535) throw new Error(`-port: not a port: ${values.port}`);
  if (!Number.isSafeInteger(seed)) throw new Error(`-seed: not an integer: ${values.seed}`);
  const token = process.env["TOXIPROXY_TOKEN"];
  if (token !== undefined && !/^[\w-]{16,}$/.test(token))
    throw new Error("TOXIPROXY_TOKEN must have at least 16 characters, all of them letters, digits, _ or -");
  return {
    token,
    host: values.host,
    port,
    seed,
    config: values.config ?? null,
    metrics: { proxy: values["proxy-metrics"], runtime: values["runtime-metrics"] },
    print: values.help ? "usage" : values.version ? "version" : null,
  };
}

/** As in Shopify's server, an unreadable or invalid file is logged, and the server starts anyway. */
async function populateFrom(file: string, proxies: Proxies, log: Log): Promise<void> {
  try {
    const result = await proxies.populate(decode(readText(readFileSync(file))));
    if (result.error !== null) throw result.error;
    log.line("info", "Populated proxies from file", { config: file, proxies: result.proxies.length });
  } catch (error) {
    log.line("error", "Failed to populate proxies from file", { config: file, error: (error as Error).message });
  }
}

async function serve(flags: Flags): Promise<void> {
  const log = new Log(nodeClock, process.env["LOG_LEVEL"]);
  const events = new EventLog(nodeClock, (event) => log.event(event));
  const metrics = new Metrics(flags.metrics);
  const proxies = new Proxies({ clock: nodeClock, events, metrics }, flags.seed);
  const api = createApi({ proxies, events, metrics }, flags.token);
  if (flags.config !== null) await populateFrom(flags.config, proxies, log);
  api.once("error", (error) => exitNow(ENVIRONMENT_EXIT_CODE, `toxiproxy: ${error.message}`));
  api.listen(flags.port, flags.host, () => {
    const bound = api.address();
    if (bound !== null && typeof bound === "object")
      log.line("info", "Serving the HTTP API", { address: formatAddress({ host: bound.address, port: bound.port }) });
  });
  const stop = async (): Promise<void> => {
    api.close();
    api.closeAllConnections();
    await proxies.stop();
    exitNow(0);
  };
  process.once("SIGINT", () => void stop());
  process.once("SIGTERM", () => void stop());
}

function main(): void {
  let flags: Flags;
  try {
    flags = readFlags(process.argv.slice(2));
  } catch (error) {
    exitNow(USAGE_EXIT_CODE, `toxiproxy: ${(error as Error).message}`);
  }
  if (flags.print === "usage") console.error(USAGE);
  else if (flags.print === "version") console.log(`toxiproxy-server version ${VERSION}`);
  void (flags.print === null ? serve(flags) : exitAfterOutput(0));
}

main();
