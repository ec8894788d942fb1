/** Suggests `--runtime docker` for `--docker`, and likewise for any unknown flag that is the value of an option. */
import type { Command } from "commander";
import { SHIPPED_TARGETS } from "../../harness/targets/file/shipped.ts";

const TARGET_FLAGS = ["--target", "--targets"];

/** The suggestion replaces commander's own, which only knows flags of a similar spelling. */
export function suggestOptionsForValues(command: Command): void {
  const fail = command.error.bind(command);
  command.error = (message, details) => {
    // Commander has removed the known options from `args`.
    const flag = command.args.find((word) => word.startsWith("-") && word !== "-");
    if (details?.code !== "commander.unknownOption" || flag === undefined) return fail(message, details);
    const meant = optionsWith(flag.replace(/^--?|=.*$/g, ""), command);
    if (meant.length === 0) return fail(message, details);
    return fail(`error: unknown option '${flag}' (Did you mean ${meant.join(" or ")}?)`, details);
  };
}

function optionsWith(value: string, { options }: Command): readonly string[] {
  return options.flatMap(({ long = "", argChoices = [], hidden }) => {
    const takesIt = TARGET_FLAGS.includes(long) ? looksLikeTarget(value) : argChoices.includes(value);
    return takesIt && !hidden ? `${long} ${value}` : [];
  });
}

/** Parsing the target would need the registry, which most commands start without loading. */
function looksLikeTarget(value: string): boolean {
  return ["ts", "etcd", ...SHIPPED_TARGETS].includes(value.replace(/@.+/, "")) || /^mutant:./.test(value);
}
