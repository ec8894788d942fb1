/**
 * The interceptor for the go-grpc-prometheus metrics that etcd's dashboards and alerts use. Every method's series exist
 * from startup, with value 0. That makes about a thousand series, for which prom-client would validate, hash and escape
 * every label on each scrape, so the counters are written here. Their labels are identifiers, which need no escaping.
 */
import { Histogram, type Registry } from "prom-client";
import type { Method } from "../../../base/codec.ts";
import type { Interceptor } from "../../../grpc/interceptors.ts";

/** One method's counters. Byte counts cover messages only, without frames and headers. */
class MethodStats {
  readonly labels: CallLabels;
  /** The labels in Prometheus's text format. */
  readonly labelText: string;
  started = 0;
  receivedMessages = 0;
  receivedBytes = 0;
  sentMessages = 0;
  sentBytes = 0;
  /** Number of finished calls, indexed by status code. */
  readonly #ended: number[] = CODE_NAMES.map(() => 0);
  /** Kept until another call ends, because most methods are rarely called. */
  #endedText: string | null = null;

  constructor(method: Method<unknown, unknown>) {
    this.labels = labelsOf(method);
    this.labelText = LABELS.map((label) => `${label}="${this.labels[label]}"`).join();
  }

  end(code: number): void {
    this.#ended[code] = (this.#ended[code] ?? 0) + 1;
    this.#endedText = null;
  }

  /** The samples of the counter `HANDLED`. */
  endedText(): string {
    this.#endedText ??= CODE_NAMES.map(
      (code, i) => `${HANDLED}{grpc_code="${code}",${this.labelText}} ${this.#ended[i]}\n`,
    ).join("");
    return this.#endedText;
  }
}

type Count = Exclude<keyof MethodStats, "labels" | "labelText" | "end" | "endedText">;
/** Returns the sample lines of the counter with this name. */
type Samples = (name: string) => string;

export interface CallMetrics {
  readonly interceptor: Interceptor;
  /** For each counter's name, a function that returns its current text. */
  readonly counters: ReadonlyMap<string, () => string>;
}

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
const HANDLED = "grpc_server_handled_total";
/** etcd's histogram bucket boundaries, in seconds. */
const BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

type CallLabels = Readonly<Record<(typeof LABELS)[number], string>>;

function labelsOf({ path, requestStream, responseStream }: Method<unknown, unknown>): CallLabels {
  const [, service = "", method = ""] = path.split("/");
  const stream = requestStream && responseStream ? "bidi" : requestStream ? "client" : "server";
  const type = requestStream || responseStream ? `${stream}_stream` : "unary";
  return { grpc_method: method, grpc_service: service, grpc_type: type };
}

/** With `isExtensive`, calls are also timed by a histogram in `registry`, as with etcd's --metrics=extensive. */
export function callMetrics(registry: Registry, isExtensive: boolean): CallMetrics {
  const methods: MethodStats[] = [];
  const durations = isExtensive ? durationHistogram(registry) : null;
  const interceptor: Interceptor = (method) => {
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
        stats.end(code);
        durations?.observe(stats.labels, durationMs / 1000);
      },
    };
  };
  return { interceptor, counters: countersOf(methods) };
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

function countersOf(methods: readonly MethodStats[]): CallMetrics["counters"] {
  const perMethod =
    (key: Count): Samples =>
    (name) =>
      methods.map((stats) => `${name}{${stats.labelText}} ${stats[key]}\n`).join("");
  const perCode: Samples = () => methods.map((stats) => stats.endedText()).join("");
  const summed =
    (key: Count): Samples =>
    (name) =>
      `${name} ${methods.reduce((sum, stats) => sum + stats[key], 0)}\n`;
  const counters: readonly (readonly [name: string, help: string, Samples])[] = [
    ["grpc_server_started_total", "Total number of RPCs started on the server.", perMethod("started")],
    [
      "grpc_server_msg_received_total",
      "Total number of RPC stream messages received on the server.",
      perMethod("receivedMessages"),
    ],
    [
      "grpc_server_msg_sent_total",
      "Total number of gRPC stream messages sent by the server.",
      perMethod("sentMessages"),
    ],
    [HANDLED, "Total number of RPCs completed on the server, regardless of success or failure.", perCode],
    [
      "etcd_network_client_grpc_sent_bytes_total",
      "The total number of bytes sent to grpc clients.",
      summed("sentBytes"),
    ],
    [
      "etcd_network_client_grpc_received_bytes_total",
      "The total number of bytes received from grpc clients.",
      summed("receivedBytes"),
    ],
  ];
  return new Map(
    counters.map(([name, help, samples]) => [
      name,
      () => `# HELP ${name} ${help}\n# TYPE ${name} counter\n${samples(name)}`,
    ]),
  );
}
