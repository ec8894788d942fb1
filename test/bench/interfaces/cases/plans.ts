/** The commands that read plans and suites, or describe faultline and the host. */
import { between, type Case, countOf, type Place, times, word } from "../case.ts";
import { loadPlan, widePlan, wideSuite } from "../inputs/plans.ts";

const MISSPELT = 20;

/** What Prometheus's /federate has for three members, among `others` series of other jobs. */
function scrape(place: Place, seconds: number, others: number): string {
  const prng = place.prng("scrape");
  const puts = between(prng, 10, 500) * seconds;
  const members = ["a", "b", "c"].flatMap((id) => {
    const labels = `instance="${id}",job="etcd"`;
    return [
      `etcd_server_has_leader{${labels}} 1`,
      `etcd_server_id{${labels},server_id="${id}"} 1`,
      `etcd_debugging_mvcc_keys_total{${labels}} 1000`,
      `etcd_mvcc_put_total{${labels}} ${3 * puts}`,
      `grpc_server_started_total{grpc_method="Put",${labels}} ${puts}`,
    ];
  });
  const names = ["grpc_server_started_total", ...times(between(prng, 20, 200), () => word(prng, 24))];
  const rest = times(others, (i) => `${prng.pick(names)}{instance="pod-${i >> 6}",job="web",id="${i}"} ${seconds}`);
  return place.write(`scrape-${seconds}.txt`, `${[...members, ...rest].join("\n")}\n`);
}

export const PLAN_CASES: readonly Case[] = [
  { name: "faultline help", prepare: () => ({ args: [], proof: /^ +64 /m }) },
  { name: "faultline plans", prepare: () => ({ args: [], proof: /read-heavy/ }) },
  { name: "faultline kinds", prepare: () => ({ args: [], proof: /linearizable/ }) },
  { name: "faultline schema", prepare: () => ({ args: ["plan"], proof: /"ratePerSecond"/ }) },
  { name: "faultline doctor", prepare: () => ({ args: [], proof: /^ok +node /m }) },
  { name: "faultline init", prepare: () => ({ args: ["-"], proof: /^phases:/m }) },
  {
    name: "faultline init: scrapes",
    small: [20_000, "series"],
    prepare: (place, series) => ({
      args: ["-", "--scrapes", `${scrape(place, 100, series)},${scrape(place, 160, series)}`, "--interval", "1m"],
      proof: /^members: 3/m,
    }),
  },
  ...[[], ["--trust"]].map((flags) => ({
    name: `faultline validate: a small plan ${flags.join("")}`.trim(),
    prepare: (place) => ({ args: [place.write("plan.yaml", loadPlan(place, 100)), ...flags], proof: /^ +checks /m }),
  })),
  {
    name: "faultline validate: a plan at the limits",
    small: [5, "phases"],
    prepare: (place, phases) => ({
      args: [place.write("plan.yaml", widePlan(place, phases)), "--json"],
      proof: (stdout) => JSON.parse(stdout).plans[0].thresholds.length === 4 * phases,
    }),
  },
  {
    name: "faultline validate: misspelt thresholds",
    small: [5, "phases"],
    prepare(place, phases) {
      const plan = widePlan(place, phases);
      const thresholds = plan.thresholds.map((text, i) => (i < MISSPELT ? text.replace("put.", "putt.") : text));
      return { args: [place.write("plan.yaml", { ...plan, thresholds })], exitCodes: [64], proof: /putt\..* put\./ };
    },
  },
  { name: "faultline validate: the suite release", prepare: () => ({ args: ["release"], proof: /\brelease\b/ }) },
  {
    name: "faultline validate: a suite at the limits",
    small: [10, "entries"],
    prepare: (place, entries) => ({
      args: [place.write("suite.yaml", wideSuite(place, entries)), "--json"],
      proof: (stdout) => JSON.parse(stdout).plans.length === entries,
    }),
  },
  {
    name: "faultline suite: --list",
    small: [10, "entries"],
    prepare: (place, entries) => ({
      args: [place.write("suite.yaml", wideSuite(place, entries)), "--list"],
      proof: (stdout) => countOf(stdout, "entry-") >= entries,
    }),
  },
];
