/**
 * The interceptor for the go-grpc-prometheus metrics that etcd's dashboards and alerts use. Every method's series exist
 * from startup, with value 0.
 */
import { Counter, Histogram, type Registry } from "prom-client";
import type { Method } from "../../../base/codec.ts";
import type { Interceptor } from "../../../grpc/interceptors.ts";

/** One method's counters. Byte counts cover messages only, without frames and headers. */
class MethodStats {
  readonly labels: CallLabels;
  started = 0;
  receivedMessages = 0;
  receivedBytes = 0;
  sentMessages = 0;
  sentBytes = 0;
  /** Number of finished calls, indexed by status code. */
  readonly ended: number[] = CODE_NAMES.map(() => 0);

  constructor(method: Method<unknown, unknown>) {
    this.labels = labelsOf(method);
  }
}

type Count = Exclude<keyof MethodStats, "labels" | "ended">;

/** grpc-go's names for the status codes, indexed by code. */
export const CODE_NAMES: readonly string[] = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
];
/** Label names in alphabetical order, as Go prints them, because scripts match whole metric lines. */
const LABELS = ["grpc_method", "grpc_service", "grpc_type"] as const;
/** etcd's histogram bucket boundaries, in seconds. */
const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

type CallLabels = Readonly<Record<(typeof LABELS)[number], string>>;

function labelsOf({ path, requestStream, responseStream }: Method<unknown, unknown>): CallLabels {
  const [, service = "", method = ""] = path.split("/");
  const stream = requestStream && responseStream ? "bidi" : requestStream ? "client" : "server";
  const type = requestStream || responseStream ? `${stream}_stream` : "unary";
  return { grpc_method: method, grpc_service: service, grpc_type: type };
}

/** Registers the call metrics. With `isExtensive`, calls are timed too, as with etcd's --metrics=extensive. */
export function callMetrics(registry: Registry, isExtensive: boolean): Interceptor {
  const methods: MethodStats[] = [];
  registerCounters(registry, methods);
  const durations = isExtensive ? durationHistogram(registry) : null;
  return (method) => {
    const stats = new MethodStats(method);
    methods.push(stats);
    durations?.zero(stats.labels);
    return {
      ignoresSyncTime: !isExtensive,
      started() {
        stats.started++;
      },
      received(_, bytes) {
        stats.receivedMessages++;
        stats.receivedBytes += bytes;
      },
      sent(_, bytes) {
        stats.sentMessages++;
        stats.sentBytes += bytes;
      },
      ended(_, code, durationMs) {
        stats.ended[code] = (stats.ended[code] ?? 0) + 1;
        durations?.observe(stats.labels, durationMs / 1000);
      },
    };
  };
}

function durationHistogram(registry: Registry): Histogram {
  return new Histogram({
    name: "grpc_server_handling_seconds",
    help: "Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.",
    buckets: BUCKETS,
    labelNames: ["grpc_type", "grpc_service", "grpc_method"],
    registers: [registry],
  });
}

/** The counters are read from `methods` on each scrape, which keeps prom-client off the request path. */
function registerCounters(registry: Registry, methods: readonly MethodStats[]): void {
  const counted: readonly (readonly [Count, string, string])[] = [
    ["started", "grpc_server_started_total", "Total number of RPCs started on the server."],
    [
      "receivedMessages",
      "grpc_server_msg_received_total",
      "Total number of RPC stream messages received on the server.",
    ],
    ["sentMessages", "grpc_server_msg_sent_total", "Total number of gRPC stream messages sent by the server."],
  ];
  for (const [key, name, help] of counted)
    counter(registry, name, help, [...LABELS], (add) => {
      for (const calls of methods) add(calls.labels, calls[key]);
    });
  const handled = "Total number of RPCs completed on the server, regardless of success or failure.";
  counter(registry, "grpc_server_handled_total", handled, [...LABELS, "grpc_code"], (add) => {
    for (const { labels, ended } of methods)
      for (const [number, code] of CODE_NAMES.entries()) add({ grpc_code: code, ...labels }, ended[number] ?? 0);
  });
  const summed: readonly (readonly [Count, string, string])[] = [
    ["sentBytes", "etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients."],
    [
      "receivedBytes",
      "etcd_network_client_grpc_received_bytes_total",
      "The total number of bytes received from grpc clients.",
    ],
  ];
  for (const [key, name, help] of summed)
    counter(registry, name, help, [], (add) => {
      for (const calls of methods) add({}, calls[key]);
    });
}

type Add = (labels: Readonly<Record<string, string>>, count: number) => void;

function counter(registry: Registry, name: string, help: string, labelNames: string[], fill: (add: Add) => void): void {
  new Counter({
    name,
    help,
    labelNames,
    registers: [registry],
    collect() {
      this.reset();
      fill((labels, count) => this.inc(labels, count));
    },
  });
}
