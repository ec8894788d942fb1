/**
 * Renders a running load in Prometheus's text format. prom-client would need a call for each request, on the load
 * generator's thread, because its histograms cannot be given counts.
 */

import { LIVE_BOUNDS_NS, type LiveMeter, type LiveRequests } from "../metrics/live.ts";
import { MEASURES } from "../metrics/measures.ts";
import type { Plan } from "../model/plan.ts";
import { siteOf } from "../model/topology.ts";

export interface LiveRun {
  /** The name of the run's folder. */
  readonly run: string;
  readonly plan: Pick<Plan, "name" | "faults" | "topology">;
  readonly meter: LiveMeter;
}

type Labels = Readonly<Record<string, string>>;
type Sample = readonly [labels: Labels, value: number, suffix?: string];

export function prometheusText({ run, plan, meter }: LiveRun): string {
  const { requests, phase, leader, faults } = meter;
  const names = new Set([...plan.faults.map(({ name }) => name), ...faults]);
  const totals = requests.flatMap((ended) =>
    Object.entries(ended.outcomes).map(([outcome, count]): Sample => [{ ...labelsOf(ended, plan), outcome }, count]),
  );
  const active = [...names].map((fault): Sample => [{ fault }, Number(faults.has(fault))]);
  const latencies = requests.flatMap((ended) => histogramOf(ended, labelsOf(ended, plan)));
  return [
    family("run_info", "gauge", "The run that is in progress.", [[{ run, plan: plan.name }, 1]]),
    family("phase", "gauge", "The phase that is running.", phase === null ? [] : [[{ phase }, 1]]),
    family("requests_total", "counter", "Requests of the operation mix that have ended.", totals),
    family("requests_in_flight", "gauge", "Requests that wait for a response.", [[{}, meter.inFlight]]),
    family("request_duration_seconds", "histogram", MEASURES.percentile.definition, latencies),
    family("fault_active", "gauge", "Whether the fault is injected and not yet healed.", active),
    family("leader_term", "gauge", "The last leader's term.", leader ? [[{ member: leader.member }, leader.term]] : []),
  ].join("");
}

function labelsOf({ class: name, member, phase }: LiveRequests, { topology }: LiveRun["plan"]): Labels {
  return { class: name, member, ...(topology && { site: siteOf(topology, member) }), phase };
}

function histogramOf({ outcomes, buckets, sumNs }: LiveRequests, labels: Labels): readonly Sample[] {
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
