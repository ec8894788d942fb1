/** The commands that stop, start and isolate the members of a cluster that its users run themselves. */
import { dirname } from "node:path";
import { type ExternalFileTarget, memberNames } from "../../model/plan.ts";
import type { Action } from "../../model/roles.ts";
import { descriptionOf } from "./kind.ts";
import { expand } from "./placeholders.ts";
import { findExecutable } from "./programs.ts";
import type { CommandTemplate } from "./schema.ts";

/** Returns the command line of an action for one member. Throws if the file has no such command. */
export type FoundCommands = (action: Action, member: string) => readonly string[];

/** Finds every command's program, so that no member is stopped that cannot be started. Throws `TargetError`. */
export function findCommands(target: ExternalFileTarget, environment: NodeJS.ProcessEnv): FoundCommands {
  const { file, members = [], commands = {} } = descriptionOf(target);
  const dir = dirname(file);
  const found = new Map(
    Object.entries(commands).map(([action, line]) => {
      const [program = "", ...args]: CommandTemplate = line ?? [];
      const search = { owner: `the ${action} command`, folder: dir, path: [], environment };
      return [action, { program: findExecutable(expand(program, new Map([["dir", dir]])), search), args }];
    }),
  );
  const hosts = members.map(({ host }, i) => host ?? new URL(target.endpoints[i] as string).hostname);
  const names: readonly string[] = memberNames(members.length);
  return (action, name) => {
    const command = found.get(action);
    const index = names.indexOf(name);
    if (command === undefined || index < 0) throw new Error(`the target file has no ${action} command for ${name}`);
    const others = hosts.filter((_, i) => i !== index).join(",");
    const values = new Map(Object.entries({ name, index: `${index + 1}`, host: hosts[index] as string, others, dir }));
    return [command.program, ...command.args.map((argument) => expand(argument, values))];
  };
}
