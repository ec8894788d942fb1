/** Finds the etcd settings in a role's command and environment. A run stores these, since it stores no commands. */

import type { RoleSettings } from "../../model/roles.ts";
import { SETTING_FLAGS, variableOf } from "../../plan/effective-settings.ts";
import type { RoleDescription } from "./schema.ts";

const ETCD_CONFIGURATION = /^(--?(listen-client-urls|config-file)|ETCD_(LISTEN_CLIENT_URLS|CONFIG_FILE))(=|$)/;

/** Returns undefined if the role sets nothing that the harness depends on. */
export function roleSettingsOf({ command, environment }: RoleDescription): RoleSettings | undefined {
  const words = command.flatMap(wordsOf);
  const variable = (flag: string): string | undefined => {
    const name = variableOf(flag);
    return words.findLast((word) => word.startsWith(`${name}=`))?.slice(name.length + 1) ?? environment[name];
  };
  if (lastFlag(words, "config-file") || variable("config-file")) return { hasConfigFile: true };
  const flags: Record<string, string> = {};
  const env: Record<string, string> = {};
  for (const name of SETTING_FLAGS) {
    const fromFlag = lastFlag(words, name);
    const fromVariable = variable(name);
    if (fromFlag !== undefined) flags[name] = fromFlag;
    if (fromVariable !== undefined) env[variableOf(name)] = fromVariable;
  }
  return Object.keys({ ...flags, ...env }).length === 0 ? undefined : { flags, env };
}

/** Whether the role is configured as etcd's server is, and so can be expected to know etcd's other flags. */
export function takesEtcdFlags({ command, environment }: RoleDescription): boolean {
  const words = [...command.flatMap(wordsOf), ...Object.keys(environment)];
  return words.some((word) => ETCD_CONFIGURATION.test(word));
}

/** An argument may be a script for `sh -c`, so it is split into words, without comments and quotes. */
function wordsOf(argument: string): readonly string[] {
  if (argument === "") return [argument];
  const words = argument.replaceAll(/(^|\s)#.*/g, "").match(/[^\s;\\]+/g) ?? [];
  return words.map((word) => word.replaceAll(/["']/g, ""));
}

/** Go accepts one dash or two, and the value after `=` or, except for a boolean flag, in the next argument. */
function lastFlag(words: readonly string[], name: string): string | undefined {
  const pattern = new RegExp(`^--?${name}(?:=(.*))?$`);
  const index = words.findLastIndex((word) => pattern.test(word));
  if (index < 0) return undefined;
  return pattern.exec(words[index] as string)?.[1] ?? (name.startsWith("enable-") ? "true" : words[index + 1]);
}
