/** The options and value parsers that several commands share. A parser throws `InvalidArgumentError`. */
import { InvalidArgumentError } from "commander";
import { durationError, parseDurationMs } from "../../base/duration.ts";
import { MEMBERS_MAX, type ProxyChoice, type Runtime, WORKERS_MAX } from "../../harness/model/plan.ts";
import type { Varied } from "../../harness/plan/grid.ts";
import type { AccessOptions } from "../../harness/run/launch/access.ts";
import { TRIAL_LANES_MAX } from "../../harness/run/series/lanes.ts";
import { choice, type Declared, type Option, option, repeatable, section, toggle } from "./option.ts";

const LABEL_MAX_CHARACTERS = 100;
const JOBS_MAX = 64;

/** The options for an external cluster. */
export const ACCESS_OPTIONS: Declared<Omit<AccessOptions, "runtime" | "proxy">> = section("External cluster:", {
  cacert: option("<file>", "CA bundle for verifying https endpoints"),
  cert: option("<file>", "client certificate for https endpoints"),
  key: option("<file>", "private key of the client certificate"),
  insecureSkipTlsVerify: toggle("do not verify the certificates of https endpoints (insecure)"),
  // Repeat commands omit the password, because reports get shared.
  user: option(
    "<name[:password]>",
    "user to log in as, if the cluster has authentication enabled (default password: $ETCDCTL_PASSWORD)",
  ).with({
    repeatAs: (text) => text.split(":")[0] as string,
  }),
  quota: option(
    "<size>",
    "the cluster's storage quota, such as 8GiB or none. faultline stops the load before the database reaches this quota (default: the quota that the cluster reports; required if it reports none and the load may write more than 4 MB)",
  ),
  disposable: option(
    "<name>",
    "confirm that faults may stop and destroy the external cluster. Pass the name that its target file declares",
  ),
  yes: toggle("confirm that faultline may send load to endpoints on other machines"),
});

/** `--runtime` of every command that launches a cluster. `inPods` adds `kubernetes`, and says what that does. */
export function runtimeOption(inPods?: string): Option<Runtime | undefined> {
  const help = "run the members as processes or as containers";
  if (inPods === undefined) return choice("<runtime>", help, ["process", "docker"]);
  return choice("<runtime>", `${help}. With kubernetes, ${inPods}`, ["process", "docker", "kubernetes"]);
}

export const RUNTIME: Option<Runtime | undefined> = runtimeOption();

/**
 * The runtime that `--runtime` gives to all plans of a suite or a hunt. Its other values say only whether the command
 * works on this machine or in pods, and leave each plan its own runtime.
 */
export function imposedRuntime({ runtime }: { readonly runtime?: Runtime }): "docker" | undefined {
  return runtime === "docker" ? runtime : undefined;
}

export const PROXY: Option<ProxyChoice | undefined> = choice(
  "<proxy>",
  "the proxy that injects network faults on each link. auto uses the embedded proxy, or no proxy if the run does not need one",
  ["auto", "toxiproxy", "embedded"],
);

export const WORKERS: Option<number | undefined> = option(
  "<n>",
  "number of threads that send the load (overrides the plan)",
  countUpTo(WORKERS_MAX, "workers"),
);

/** `--jobs` of the commands that run trials. */
export const JOBS: Option<number> = option(
  "<n>",
  "maximum number of parallel runs. faultline starts fewer runs if the host has no idle cores",
  countUpTo(JOBS_MAX, "jobs"),
).default(`${TRIAL_LANES_MAX}`);
export const SET: Option<readonly string[] | undefined> = repeatable(
  "<path=value>",
  "override any setting of the plan, such as flags.election-timeout=500 or phases.steady.duration=1m; repeatable",
);

/** `--vary`. `add` returns the grid with one more axis, or an error message. */
export function varyOption(
  help: string,
  add: (before: Varied, text: string) => Varied | string,
): Option<Varied | undefined> {
  return repeatable<Varied>("<path=list>", `${help}; repeatable`, (text, before = {}) => {
    const varied = add(before, text);
    if (typeof varied === "string") throw new InvalidArgumentError(`${varied}.`);
    return varied;
  });
}

export const LABEL: Option<string | undefined> = option(
  "<text>",
  "a name for the build under test, such as a branch or a tag. Results show this name beside the build's commit",
  (text) => {
    if (text.trim() !== "" && text.length <= LABEL_MAX_CHARACTERS && !/\p{Cc}/u.test(text)) return text;
    throw new InvalidArgumentError(`a label must be one line of 1 to ${LABEL_MAX_CHARACTERS} characters.`);
  },
);

/** `--budget` of the commands that may run for days, in milliseconds. */
export function longBudgetOption(help: string): Option<number | undefined> {
  return option("<time>", help, timeBetween(10_000, 7 * 24 * 3_600_000, "must be between 10s and 168h"));
}

export const DEFAULT_REPORTS_DIR = "reports";

export function outOption(help: string): Option<string> {
  return option("<dir>", help).default(DEFAULT_REPORTS_DIR);
}

export function jsonOption(help: string): Option<true | undefined> {
  return toggle(help).notRepeated();
}

export function seedOption(help: string): Option<number | undefined> {
  return option("<n>", help, (text) => {
    const seed = Number(text);
    if (text.trim() !== "" && Number.isSafeInteger(seed) && seed >= 0) return seed;
    throw new InvalidArgumentError("a seed must be a non-negative integer.");
  });
}

export function membersOption(help: string): Option<number | undefined> {
  return option("<n>", help, (text) => {
    const members = Number(text);
    if (/^\d+$/.test(text) && members >= 1 && members <= MEMBERS_MAX) return members;
    throw new InvalidArgumentError(`expected 1 to ${MEMBERS_MAX} members.`);
  });
}

/** A parser of durations into milliseconds. `rangeError` is the message for a value outside `minMs` to `maxMs`. */
export function timeBetween(minMs: number, maxMs: number, rangeError: string): (text: string) => number {
  return (text) => {
    const ms = parseDurationMs(text);
    if (ms === null) throw new InvalidArgumentError(`${durationError(text)}.`);
    if (ms < minMs || ms > maxMs) throw new InvalidArgumentError(`${rangeError}.`);
    return ms;
  };
}

/** A parser of counts from 1 to `max`. `what` is a plural noun for the error message, such as "runs". */
export function countUpTo(max: number, what: string): (text: string) => number {
  return (text) => {
    const count = Number(text);
    if (/^\s*\d+\s*$/.test(text) && count >= 1 && count <= max) return count;
    throw new InvalidArgumentError(`the number of ${what} must be an integer from 1 to ${max}.`);
  };
}

/** Parses a key prefix. */
export function parsePrefix(text: string): string {
  if (/^[!-~]{1,100}$/.test(text)) return text;
  throw new InvalidArgumentError("expected 1 to 100 printable ASCII characters, without spaces.");
}

/** `--check` of the commands that follow one failure. `purpose` begins its help. */
export function checkOption(purpose: string): Option<string | undefined> {
  return option(
    "<name>",
    `${purpose}, such as linearizable, 'watch (Ordered)', crash or 'liveness (put)'. To follow a missed threshold, name its metric, such as put.run.outage`,
  );
}

export const UPGRADE_TO: Option<string | undefined> = option(
  "<target>",
  "the build to which the plan's `upgrade` fault upgrades the members (overrides the plan)",
);
