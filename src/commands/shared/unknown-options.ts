/**
 * Reports an unknown option without its value, which may be a password. Suggests `--runtime docker` for `--docker`, and
 * likewise for any unknown flag that is the value of an option.
 */
import type { Command } from "commander";
import { SHIPPED_TARGETS } from "../../harness/targets/file/shipped.ts";

const TARGET_FLAGS = ["--target", "--targets"];

/** Commander's type declarations lack the method that reports an unknown option. */
type Reporting = Command & { unknownOption(word: string): void };

/** Applies to the command and its subcommands. Commander's own suggestions only know flags of a similar spelling. */
export function explainUnknownOptions(command: Command): void {
  for (const subcommand of command.commands) explainUnknownOptions(subcommand);
  const report = (command as Reporting).unknownOption.bind(command);
  (command as Reporting).unknownOption = (word) => {
    const fail = (text: string): never => command.error(`error: ${text}`, { code: "commander.unknownOption" });
    const value = word.replace(/^--?|=.*$/gs, "");
    const meant = optionsWith(value, command);
    if (meant.length > 0) fail(`unknown option '${word.split("=")[0]}' (Did you mean ${meant.join(" or ")}?)`);
    const isKnown = command.options.some(({ long }) => long === `--${value}`);
    if (isKnown && word.startsWith(`--${value}=`)) fail(`option '--${value}' takes no value`);
    if (isKnown) fail(`unknown option '-${value}' (Did you mean --${value}?)`);
    // The value of a short option may follow its letter directly.
    report(/^--[\w-]*|^-./s.exec(word)?.[0] ?? "-");
  };
}

function optionsWith(value: string, { options }: Command): readonly string[] {
  return options.flatMap(({ long = "", argChoices = [] }) => {
    const takesIt = TARGET_FLAGS.includes(long) ? looksLikeTarget(value) : argChoices.includes(value);
    return takesIt ? `${long} ${value}` : [];
  });
}

/** Parsing the target would need the registry, which most commands start without loading. */
function looksLikeTarget(value: string): boolean {
  return ["ts", "etcd", ...SHIPPED_TARGETS].includes(value.replace(/@.+/, "")) || /^mutant:./.test(value);
}
