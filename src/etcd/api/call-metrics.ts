/**
 * Exports the go-grpc-prometheus metrics that etcd's dashboards and alerts use. Every method's series exist from
 * startup, with value 0.
 */
import { Counter, type Registry } from "prom-client";
import type { Method } from "../../base/codec.ts";

export interface MethodStats {
  readonly method: Method<unknown, unknown>;
  readonly started: number;
  readonly receivedMessages: number;
  readonly receivedBytes: number;
  readonly sentMessages: number;
  readonly sentBytes: number;
  /** Number of finished calls, indexed by status code. */
  readonly ended: readonly number[];
}

type Count = Exclude<keyof MethodStats, "method" | "ended">;

/** grpc-go's names for the status codes, indexed by code. */
const CODES = [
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

type CallLabels = Readonly<Record<(typeof LABELS)[number], string>>;

export function labelsOf({ path, requestStream, responseStream }: Method<unknown, unknown>): CallLabels {
  const [, service = "", method = ""] = path.split("/");
  const stream = requestStream && responseStream ? "bidi" : requestStream ? "client" : "server";
  const type = requestStream || responseStream ? `${stream}_stream` : "unary";
  return { grpc_method: method, grpc_service: service, grpc_type: type };
}

/** Registers the gRPC call counters. `read` is called on each scrape. */
export function registerCalls(registry: Registry, read: () => readonly MethodStats[]): void {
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
      for (const calls of read()) add(labelsOf(calls.method), calls[key]);
    });
  const handled = "Total number of RPCs completed on the server, regardless of success or failure.";
  counter(registry, "grpc_server_handled_total", handled, [...LABELS, "grpc_code"], (add) => {
    for (const { method, ended } of read()) {
      const labels = labelsOf(method);
      for (const [number, code] of CODES.entries()) add({ grpc_code: code, ...labels }, ended[number] ?? 0);
    }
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
      for (const calls of read()) add({}, calls[key]);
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
