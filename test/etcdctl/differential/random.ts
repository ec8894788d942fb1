/** Generates random command lines that read, write, watch and compact a few keys, in every format and flag order. */
import type { Prng } from "../../../src/base/prng.ts";
import { splitWords, trimSpace } from "../../../src/etcdctl/txn-parse.ts";
import type { Step } from "./pair.ts";

const KEYS = ["a", "ab", "b", '"b c"', "é", '"\\x01<&>"', "z"];
const VALUES = ["1", "2", '""', '"two\\nlines"', '"\\"q\\" \\\\"', "日本", '"\\u2028\\x7f"'];
const FORMATS = ["simple", "json", "fields", "protobuf"];
/** Quotes, and characters that Go or JavaScript takes for a space. */
const CHARACTERS = [..."ab{é💀`''\"\"  \t\v\f\r\u0085\u00a0\u2028\u3000\ufeff\ufffd"];
const ESCAPES = String.raw`\n \a \\ \" \x41 \xfF \xc3\xa9 \000 \377 \u00e9 \U0001f480`.split(" ");
export const INVALID_ESCAPES = String.raw`\' \q \0 \400 \x4 \X41 \udc80 \U0041 \U00110000`.split(" ");

export function* randomSteps(prng: Prng, count: number): Generator<Step> {
  for (let i = 0; i < count; i++) {
    // About a fifth of the steps make a revision, so this is as often in the past as it is in the future.
    const revision = (): number => prng.below(3 + Math.floor(i / 2));
    const output = [`-w ${prng.pick(FORMATS)}`, ...some(prng, ["--hex"])];
    const kind = prng.below(20);
    if (kind === 0) yield { line: `compaction ${Math.floor(revision() / 3)}` };
    else if (kind === 1) {
      const key = `watched/${i}`;
      yield { line: `put ${key} ${prng.pick(VALUES)}` };
      // The watch ends at its only event, or at once if revision 1 has been compacted.
      yield { line: `watch ${key} --rev 1 ${output.join(" ")} -- sh -c 'printenv ETCD_WATCH_VALUE; false'` };
    } else if (kind === 19) yield* quotingSteps(prng, 5);
    else if (kind < 6) {
      const lines = (make: () => string): string => Array.from({ length: prng.below(3) }, () => `${make()}\n`).join("");
      const request = (): string => operation(prng, revision, true).flat().join(" ");
      const stdin = `${lines(() => comparison(prng, revision))}\n${lines(request)}\n${lines(request)}\n`;
      yield { line: `txn ${output.join(" ")}`, stdin };
    } else {
      const [words, flags] = operation(prng, revision, false);
      const format = flags.includes("--count-only=true") ? ["-w fields"] : output;
      for (const flag of [...flags, ...format]) words.splice(prng.below(words.length + 1), 0, flag);
      yield { line: words.join(" ") };
    }
  }
}

/** Puts `count` values with random quotes, spaces and escapes in one transaction, and prints what was stored. */
export function* quotingSteps(prng: Prng, count: number): Generator<Step> {
  const text = (pieces: readonly string[]): string =>
    Array.from({ length: 1 + prng.below(6) }, () => prng.pick(pieces)).join("");
  const lines: string[] = [];
  while (lines.length < count) {
    const quoted = `"${text([...ESCAPES, "'", " ", "💀"])}"`;
    const line = `put quoting/${lines.length} ${prng.pick([quoted, text(CHARACTERS), text([...CHARACTERS, ...ESCAPES])])}`;
    // Go's etcdctl ignores further arguments of a put, which etcdctl-ts refuses.
    if (splitWords(trimSpace(line)).length === 3) lines.push(line);
  }
  yield { line: "txn", stdin: `\n${lines.join("\n")}\n\n\n` };
  yield { line: "get quoting/ --prefix --hex" };
}

function some(prng: Prng, items: readonly string[]): string[] {
  return items.filter(() => prng.below(4) === 0);
}

function comparison(prng: Prng, revision: () => number): string {
  const target = prng.pick(["mod", "create", "version", "value"]);
  return `${target}("${prng.pick(["a", "b", "z"])}") ${prng.pick(["=", "!=", "<", ">"])} "${revision()}"`;
}

/** The command's name and arguments, and its flags in the form that may stand anywhere. */
function operation(prng: Prng, revision: () => number, isInTxn: boolean): [words: string[], flags: string[]] {
  const key = prng.pick(KEYS);
  const name = prng.pick(["put", "put", "get", "get", "get", "del"]);
  if (name === "put") return [[name, key, prng.pick(VALUES)], some(prng, ["--prev-kv=true", "--ignore-lease=T"])];
  const end = prng.below(4) === 0 ? [prng.pick(KEYS)] : [];
  const range = end.length > 0 ? [] : [prng.pick(["--prefix=true", "--from-key=1", "--prefix=false"])];
  if (name === "del")
    return [
      [name, key, ...end],
      [...range, "--range=true", ...some(prng, ["--prev-kv=true"])],
    ];
  const flags = [
    `--limit=${prng.below(4)}`,
    `--rev=${revision()}`,
    "--consistency s",
    `--order ${prng.pick(["ASCEND", "descend"])}`,
    `--sort-by=${prng.pick(["KEY", "create", "MODIFY", "VALUE", "VERSION"])}`,
    prng.pick(["--keys-only=true", "--count-only=true"]),
    `--${prng.pick(["min", "max"])}-create-rev=${revision()}`,
    `--${prng.pick(["min", "max"])}-mod-rev ${revision()}`,
    ...(isInTxn ? [] : ["--stream=true"]),
  ];
  return [
    [name, key, ...end],
    [...range, ...some(prng, flags)],
  ];
}
