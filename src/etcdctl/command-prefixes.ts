/** Abbreviated command names, such as `compact` for `compaction`. */
import { type Command, Help } from "commander";

/**
 * Commands of Go's etcdctl 3.4 that etcdctl-ts lacks, by parent command. They count when prefixes are matched, so that
 * a prefix that is ambiguous in Go's etcdctl is ambiguous here too.
 */
const ABSENT: Readonly<Record<string, readonly string[]>> = {
  etcdctl: ["check", "completion", "make-mirror", "migrate"],
};

/**
 * Registers every unambiguous prefix of a command name as an alias, at every level, as etcdctl does through cobra's
 * EnablePrefixMatching. Help shows only the full names.
 */
export function addPrefixAliases(parent: Command): void {
  const names = new Set([...parent.commands.map((command) => command.name()), ...(ABSENT[parent.name()] ?? [])]);
  for (const command of parent.commands) {
    const name = command.name();
    for (let length = 1; length < name.length; length++) {
      const prefix = name.slice(0, length);
      if ([...names].filter((other) => other.startsWith(prefix)).length === 1) command.alias(prefix);
    }
    addPrefixAliases(command);
  }
  const defaultHelp = new Help();
  const fullName = (text: string, command: Command): string => text.replace(`|${command.alias()}`, "");
  parent.configureHelp({
    subcommandTerm: (command) => fullName(defaultHelp.subcommandTerm(command), command),
    commandUsage: (command) => fullName(defaultHelp.commandUsage(command), command),
  });
}
