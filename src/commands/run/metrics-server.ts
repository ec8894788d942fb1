/** `--metrics-listen`: serves the current run to Prometheus. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { InvalidArgumentError } from "commander";
import { authority } from "../../base/authority.ts";
import { EnvironmentError } from "../../harness/model/exit.ts";
import { type LiveRun, prometheusText } from "../../harness/report/prometheus.ts";

const CONNECTIONS_MAX = 64;

interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

interface MetricsServer {
  readonly url: string;
  /** Serves this run from now on. Its counters start at 0, which Prometheus takes for a restart. */
  show(run: LiveRun): void;
  close(): void;
}

/** Parses `[HOST:]PORT`. Without a host, even in ":9090", only this machine can connect. */
export function readListenAddress(text: string): ListenAddress {
  const [, ipv6, name, port] = /^(?:(?:\[([\da-fA-F:.]+)\]|([\w.-]*)):)?(\d{1,5})$/.exec(text) ?? [];
  if (Number(port) <= 65_535) return { host: ipv6 ?? (name || "127.0.0.1"), port: Number(port) };
  throw new InvalidArgumentError("expected PORT or HOST:PORT, such as 9464 or 0.0.0.0:9464.");
}

/** The response is empty until the first run is shown. Rejects with `EnvironmentError`. */
export async function serveMetrics({ host, port }: ListenAddress): Promise<MetricsServer> {
  let shown: LiveRun | null = null;
  const server = createServer(({ method, url = "" }, response) => {
    const status = url.split("?")[0] !== "/metrics" ? 404 : method === "GET" || method === "HEAD" ? 200 : 405;
    response.writeHead(status, { "content-type": "text/plain; version=0.0.4; charset=utf-8" });
    response.end(status === 200 && shown !== null ? prometheusText(shown) : "");
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(port, host), "listening").catch((error: Error) => {
    throw new EnvironmentError(`--metrics-listen: ${error.message}`);
  });
  // A connection that cannot be accepted must not end the run.
  server.on("error", () => undefined);
  return {
    url: `http://${authority(host, (server.address() as AddressInfo).port)}/metrics`,
    show(run) {
      shown = run;
    },
    close: () => server.close().closeAllConnections(),
  };
}
