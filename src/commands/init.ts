/** `faultline init`: writes a commented starter plan, optionally with the load of a running cluster. */

import { existsSync, writeFileSync } from "node:fs";
import { parse } from "node:path";
import { commandText } from "../harness/invocation.ts";
import { formatDuration } from "../harness/model/format.ts";
import { tlsOf } from "../harness/run/launch/access.ts";
import { SOURCES_MAX } from "../harness/starter/federation.ts";
import { MemberRates, type Readings } from "../harness/starter/member-rates.ts";
import { observedLoad } from "../harness/starter/observed-load.ts";
import { starterPlan } from "../harness/starter/plan-text.ts";
import { originOf, readScrapes, scrapeTwice } from "../harness/starter/sources.ts";
import { type Command, defineCommand } from "./shared/command.ts";
import { CommandError, cannotWrite } from "./shared/exit.ts";
import { argument, firstGiven, option, repeatable, section, type Values } from "./shared/option.ts";
import { ACCESS_OPTIONS, timeBetween } from "./shared/options.ts";
import { printable } from "./shared/printable.ts";
import { schemaComment, schemaFile } from "./shared/schema-files.ts";
import { thisInvocation } from "./shared/this-invocation.ts";

const INTERVAL_MS = 30_000;
/** The share of the interval by which it may be off without a warning. */
const TIMING_ERROR_MAX = 0.05;

const { cacert, cert, key, insecureSkipTlsVerify } = ACCESS_OPTIONS;
const TLS_OPTIONS = { cacert, cert, key, insecureSkipTlsVerify };

const OPTIONS = {
  file: argument("[file]", "the plan file to create, or - for standard output (default: plan.yaml)"),
  ...section("Take the load from a cluster's metrics:", {
    from: repeatable(
      "<urls>",
      "the URLs of the cluster's members, comma-separated or repeated. faultline reads each member's /metrics twice to measure the load",
    ),
    scrapes: repeatable(
      "<before,after>",
      "two files with metrics that were saved at different times, from Prometheus's /federate or from one member's /metrics. For members' files, repeat the option for each member",
    ),
    interval: option(
      "<time>",
      "the time between the two readings of the metrics (default: 30s; with --scrapes, the time between the two files)",
      timeBetween(1000, 24 * 3_600_000, "expected 1s to 24h"),
    ),
    ...TLS_OPTIONS,
  }),
};

const EXAMPLES = `
Examples:
  # imitate the load of a running cluster
  faultline init --from http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379
  # imitate the load from two scrapes that were saved a minute apart
  faultline init --scrapes before.txt,after.txt --interval 1m`;

export const INIT: Command = defineCommand({
  name: "init",
  options: OPTIONS,
  examples: EXAMPLES,
  async run(options) {
    const { file = "plan.yaml" } = options;
    if (file !== "-" && existsSync(file)) throw new CommandError(`${file} exists; name another file, or remove it`);
    const readings = await readingsOf(options);
    const rates = readings.map((one) => new MemberRates(one));
    for (const { source, seconds, errorSeconds = 0 } of readings)
      if (errorSeconds > TIMING_ERROR_MAX * seconds)
        console.error(printable(`warning: ${source} responded slowly, so its rates are rough; raise --interval`));
    for (const { source } of rates.filter(({ hasRestarted }) => hasRestarted))
      console.error(printable(`warning: ${source}: the member restarted between the scrapes, so its rates are rough`));
    const load = rates.length === 0 ? null : observedLoad(rates);
    for (const warning of load?.warnings ?? []) console.error(`warning: ${warning}`);
    const forEditors = schemaComment(schemaFile("plan"), file === "-" ? null : file, process.cwd());
    const text = `${forEditors}\n${starterPlan(planName(file), load)}`;
    if (file === "-") return { text: text.trimEnd() };
    try {
      writeFileSync(file, text, { flag: "wx" });
    } catch (error) {
      throw cannotWrite(file, error);
    }
    return { text: `wrote ${file}; read its comments, then: ${commandText(thisInvocation(), ["run", file])}` };
  },
});

async function readingsOf(options: Values<typeof OPTIONS>): Promise<readonly Readings[]> {
  const { scrapes = [], interval } = options;
  const urls = (options.from ?? []).flatMap((list) => list.split(","));
  const tlsOption = firstGiven(TLS_OPTIONS, options);
  if (urls.length > 0 && scrapes.length > 0) throw new CommandError("give either --from or --scrapes, not both");
  if (urls.length + scrapes.length > SOURCES_MAX) throw new CommandError(`name at most ${SOURCES_MAX} members`);
  if (urls.length === 0) {
    if (tlsOption !== undefined) throw new CommandError(`${tlsOption} requires --from`);
    if (interval !== undefined && scrapes.length === 0)
      throw new CommandError("--interval requires --from or --scrapes");
    return (await Promise.all(scrapes.map((pair) => readScrapes(pair, interval)))).flat();
  }
  const [origins, tls] = [urls.map((url) => originOf(url, tlsOption !== undefined)), tlsOf(options)];
  const intervalMs = interval ?? INTERVAL_MS;
  return await scrapeTwice(origins, tls, intervalMs, () =>
    console.error(`read the metrics; reading them again in ${formatDuration(intervalMs * 1e6)}`),
  );
}

/** The file's name, reduced to a valid plan name. It starts with a letter, so that YAML reads it as a string. */
function planName(file: string): string {
  const name = /[a-z][a-z0-9-]{0,39}/.exec(
    parse(file)
      .name.toLowerCase()
      .replace(/[^a-z0-9]+/g, "-"),
  )?.[0];
  return name === undefined || name === "null" ? "plan" : name;
}
