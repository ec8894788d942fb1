/** Formats `etcd-ts --help` from the flag table. */
import { placeholderOf, variableOf } from "./flags.ts";
import { type FlagRow, TABLE } from "./table.ts";

const WIDTH = 100;

export function helpText(): string {
  const rows = Object.entries<FlagRow>(TABLE);
  const working = rows.flatMap(([flag, row]) =>
    row.kind === "supported" ? [[`--${flag}=${placeholderOf(row)}`, row.help] as const] : [],
  );
  const width = Math.max(...working.map(([left]) => left.length));
  const others = (kind: FlagRow["kind"]): readonly string[] =>
    wrapped(rows.filter(([, row]) => row.kind === kind).map(([flag]) => flag));
  return [
    "Usage: etcd-ts [flags]",
    "",
    "An etcd v3 server. Flags accept one or two dashes, and either --flag=value or --flag value.",
    `Each flag can also be set in the environment, for example --data-dir as ${variableOf("data-dir")}.`,
    "",
    ...working.map(([left, right]) => `  ${left.padEnd(width)}  ${right}`),
    "",
    "etcd flags that are accepted but ignored (a warning gives the reason):",
    ...others("ignored"),
    "",
    "etcd flags that are rejected, because ignoring them would be unsafe:",
    ...others("rejected"),
    "",
  ].join("\n");
}

function wrapped(words: readonly string[]): readonly string[] {
  const lines: string[] = [];
  for (const word of words) {
    const line = lines.at(-1);
    if (line === undefined || line.length + word.length >= WIDTH) lines.push(`  ${word}`);
    else lines[lines.length - 1] = `${line} ${word}`;
  }
  return lines;
}
