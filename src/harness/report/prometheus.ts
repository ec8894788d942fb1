/**
 * Renders a running load in Prometheus's text format. prom-client would need a call for each request, on the load
 * generator's thread, because its histograms cannot be given counts.
 */
import { LIVE_BOUNDS_NS, type LiveMeter, type LiveRequests } from "../metrics/live.ts";
import type { Plan } from "../model/plan.ts";

export interface LiveRun {
  /** The name of the run's folder. */
  readonly run: string;
  readonly plan: Pick<Plan, "name" | "faults">;
  readonly meter: LiveMeter;
}

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number, suffix?: string];

export function prometheusText({ run, plan, meter }: LiveRun): string {
  const { requests, phase, leader, faults } = meter;
  const names = new Set([...plan.faults.map(({ name }) => name), ...faults]);
  const totals = requests.flatMap(({ class: name, member, outcomes }) =>
    Object.entries(outcomes).map(([outcome, count]): Sample => [{ class: name, member, outcome }, count]),
  );
  const active = [...names].map((fault): Sample => [{ fault }, Number(faults.has(fault))]);
  const latency = "Latency of successful requests from their scheduled start.";
  return [
    family("run_info", "gauge", "The run that is in progress.", [[{ run, plan: plan.name }, 1]]),
    family("phase", "gauge", "The phase that is running.", phase === null ? [] : [[{ phase }, 1]]),
    family("requests_total", "counter", "Requests of the operation mix that have ended.", totals),
    family("requests_in_flight", "gauge", "Requests that wait for a response.", [[{}, meter.inFlight]]),
    family("request_duration_seconds", "histogram", latency, requests.flatMap(histogramOf)),
    family("fault_active", "gauge", "Whether the fault is injected and not yet healed.", active),
    family("leader_term", "gauge", "The last leader's term.", leader ? [[{ member: leader.member }, leader.term]] : []),
  ].join("");
}

function histogramOf({ class: name, member, outcomes, buckets, sumNs }: LiveRequests): readonly Sample[] {
  const labels = { class: name, member };
  let upTo = 0;
  return [
    ...LIVE_BOUNDS_NS.map((boundNs, i): Sample => {
      upTo += buckets[i] as number;
      return [{ ...labels, le: String(boundNs / 1e9) }, upTo, "_bucket"];
    }),
    [{ ...labels, le: "+Inf" }, outcomes.ok, "_bucket"],
    [labels, sumNs / 1e9, "_sum"],
    [labels, outcomes.ok, "_count"],
  ];
}

function family(name: string, type: string, help: string, samples: readonly Sample[]): string {
  const lines = samples.map(([labels, value, suffix = ""]) => {
    const pairs = Object.entries(labels).map(([key, text]) => `${key}="${escaped(text)}"`);
    return `faultline_${name}${suffix}${pairs.length === 0 ? "" : `{${pairs.join(",")}}`} ${value}\n`;
  });
  return `# HELP faultline_${name} ${help}\n# TYPE faultline_${name} ${type}\n${lines.join("")}`;
}

function escaped(label: string): string {
  return label.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n");
}
