import { type Command, Help } from "commander";

/** What etcdctl 3.4 has beside ours, by the command it belongs to: a beginning that they share is as ambiguous here as there. */
const ABSENT: Readonly<Record<string, readonly string[]>> = {
  etcdctl: ["check", "completion", "make-mirror", "migrate"],
};

/**
 * Any beginning of a command's name that no other command of etcdctl shares stands for it, at every level: `compact` for `compaction`.
 * That is what etcdctl switches on in its library (cobra's EnablePrefixMatching); it has no aliases. Help shows whole names alone.
 */
export function takeBeginnings(parent: Command): void {
  const names = new Set([...parent.commands.map((command) => command.name()), ...(ABSENT[parent.name()] ?? [])]);
  for (const command of parent.commands) {
    const name = command.name();
    for (let length = 1; length < name.length; length++) {
      const beginning = name.slice(0, length);
      if ([...names].filter((other) => other.startsWith(beginning)).length === 1) command.alias(beginning);
    }
    takeBeginnings(command);
  }
  const usual = new Help();
  const wholeName = (text: string, command: Command): string => text.replace(`|${command.alias()}`, "");
  parent.configureHelp({
    subcommandTerm: (command) => wholeName(usual.subcommandTerm(command), command),
    commandUsage: (command) => wholeName(usual.commandUsage(command), command),
  });
}
