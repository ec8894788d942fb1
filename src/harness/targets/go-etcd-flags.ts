/** Which releases of Go etcd have the flags of 3.6, and under which names. */
import { hasChange } from "../policy/known-issues.ts";

/** This release dropped the prefix `experimental-` and the v2 API, and introduced feature gates. */
const STABLE_SINCE = ["3.6.0-rc.0"];
const GATES_FLAG = "feature-gates";
export const CATCH_UP_ENTRIES_SINCE: readonly string[] = ["3.5.14"];

/** For each flag, the first releases that are known to accept it with the prefix. */
const EXPERIMENTAL_SINCE: ReadonlyMap<string, readonly string[]> = new Map([
  ["bootstrap-defrag-threshold-megabytes", ["3.5.0"]],
  ["compact-hash-check-enabled", ["3.5.5"]],
  ["compact-hash-check-time", ["3.5.5"]],
  ["compaction-batch-limit", ["3.4.0"]],
  ["compaction-sleep-interval", ["3.5.16"]],
  ["corrupt-check-time", ["3.4.0"]],
  // 3.4.23 has this flag, but panics at its start with it.
  ["enable-lease-checkpoint", ["3.5.0"]],
  ["initial-corrupt-check", ["3.4.0"]],
  ["snapshot-catchup-entries", CATCH_UP_ENTRIES_SINCE],
  ["watch-progress-notify-interval", ["3.4.23", "3.5.0"]],
]);

const FLAG_OF_GATE: ReadonlyMap<string, string> = new Map([
  ["CompactHashCheck", "compact-hash-check-enabled"],
  ["InitialCorruptCheck", "initial-corrupt-check"],
  ["LeaseCheckpoint", "enable-lease-checkpoint"],
]);

/**
 * The arguments that mean to `version` what `argument`, as `--name=value`, means to 3.6. Null if the release lacks the
 * flag, or one of its feature gates. A flag that is not listed here stays as it is.
 */
export function argumentsInRelease(version: string, argument: string): readonly string[] | null {
  if (hasChange(version, STABLE_SINCE)) return argument.startsWith("--enable-v2=") ? null : [argument];
  const [, name = "", value = ""] = /^--([^=]+)=(.*)$/s.exec(argument) ?? [];
  const flags = name === GATES_FLAG ? value.split(",").map(flagOfGate) : [{ name, value }];
  if (name !== GATES_FLAG && !EXPERIMENTAL_SINCE.has(name)) return [argument];
  const hasAll = flags.every((flag) => hasChange(version, EXPERIMENTAL_SINCE.get(flag.name) ?? []));
  return hasAll ? flags.map((flag) => `--experimental-${flag.name}=${flag.value}`) : null;
}

function flagOfGate(text: string): { readonly name: string; readonly value: string } {
  const [gate = "", value = ""] = text.split("=").map((part) => part.trim());
  return { name: FLAG_OF_GATE.get(gate) ?? gate, value };
}
