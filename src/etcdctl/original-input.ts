/**
 * Recovers the bytes of arguments and variables. Node replaces those that are not UTF-8 with U+FFFD, which would make a
 * command act on another key. Only Linux shows the originals, so elsewhere that character is refused.
 */
import { readFileSync } from "node:fs";
import { badArguments } from "./errors.ts";
import { decodeLosslessly, requireUtf8 } from "./raw-bytes.ts";

const REPLACEMENT = "\ufffd";

/** `argv` must be the last arguments of this process. Throws CommandError. */
export function originalArguments(argv: readonly string[]): readonly string[] {
  if (!argv.some((text) => text.includes(REPLACEMENT))) return argv;
  const originals = readEntries("/proc/self/cmdline").slice(-argv.length);
  return argv.map((text, i) => recover(text, originals[i], `argument ${i + 1}`));
}

/** Throws CommandError if Node has changed a variable that etcdctl reads. */
export function requireUtf8Variables(): void {
  for (const [name, value] of Object.entries(process.env)) {
    if (!name.startsWith("ETCDCTL_") || !value?.includes(REPLACEMENT)) continue;
    const text = `${name}=${value}`;
    const original = readEntries("/proc/self/environ").find((entry) => entry.toString() === text);
    requireUtf8([recover(text, original, name)], name);
  }
}

function recover(text: string, original: Buffer | undefined, what: string): string {
  if (!text.includes(REPLACEMENT)) return text;
  if (original?.toString() !== text) throw badArguments(`${what} is not UTF-8, or contains U+FFFD`);
  return decodeLosslessly(original);
}

/** The NUL-terminated entries of a file, or none if it cannot be read. */
function readEntries(path: string): readonly Buffer[] {
  try {
    const entries = readFileSync(path, "latin1").split("\0").slice(0, -1);
    return entries.map((entry) => Buffer.from(entry, "latin1"));
  } catch {
    return [];
  }
}
