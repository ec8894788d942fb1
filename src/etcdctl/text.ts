/** Parsing and formatting of keys, numbers and IDs, matching Go's etcdctl. */
import { badArguments } from "./errors.ts";
import { encodeLosslessly } from "./raw-bytes.ts";

export function bytesOf(text: string): Uint8Array {
  return new Uint8Array(encodeLosslessly(text));
}

/** Formats a duration like Go's `time.Duration`. */
export function formatDuration(ms: number): string {
  const digits = (value: number): string => String(Number(value.toFixed(6)));
  if (ms < 1) return `${digits(ms * 1000)}µs`;
  if (ms < 1000) return `${digits(ms)}ms`;
  const minutes = Math.floor(ms / 60_000);
  const hours = minutes < 60 ? "" : `${Math.floor(minutes / 60)}h`;
  return `${hours}${minutes === 0 ? "" : `${minutes % 60}m`}${digits((ms % 60_000) / 1000)}s`;
}

/** Formats a size in decimal units, as Go's etcdctl does: "20 kB", "1.2 MB". */
export function formatSize(bytes: number): string {
  const units = ["B", "kB", "MB", "GB", "TB", "PB"];
  let exponent = 0;
  while (exponent < units.length - 1 && bytes >= 1000 ** (exponent + 1)) exponent++;
  const scaled = Math.floor((bytes / 1000 ** exponent) * 10 + 0.5) / 10;
  if (exponent > 0 && scaled < 10) return `${scaled.toFixed(1)} ${units[exponent]}`;
  // Go rounds halves to even: 20480 bytes is "20 kB".
  const whole = scaled % 1 === 0.5 ? 2 * Math.round(scaled / 2) : Math.round(scaled);
  return `${whole} ${units[exponent]}`;
}

/** Parses an integer flag. `what` is the flag's name, for the error. */
export function parseInteger(text: string, what: string): number {
  const value = Number(text);
  if (!/^-?\d+$/.test(text) || !Number.isSafeInteger(value))
    throw badArguments(`invalid argument "${text}" for "--${what}" flag: expected an integer`);
  return value;
}

/** Parses a flag that is a count or a size. `what` is the flag's name, for the error. */
export function parseCount(text: string, what: string): number {
  const value = parseInteger(text, what);
  if (value < 0) throw badArguments(`invalid argument "${text}" for "--${what}" flag: must not be negative`);
  return value;
}

/** Parses like Go's strconv.ParseInt. Returns Go's error message if the text is invalid. */
export function parseInt64(text: string, base: 10 | 16): bigint | string {
  const [, sign, digits] = (base === 10 ? /^([+-]?)(\d+)$/ : /^([+-]?)([\da-f]+)$/i).exec(text) ?? [];
  const problem = (what: string): string => `strconv.ParseInt: parsing ${JSON.stringify(text)}: ${what}`;
  if (digits === undefined) return problem("invalid syntax");
  const magnitude = BigInt(base === 10 ? digits : `0x${digits}`);
  const value = sign === "-" ? -magnitude : magnitude;
  return BigInt.asIntN(64, value) === value ? value : problem("value out of range");
}

/** Parses a hexadecimal lease ID. `what` names the argument in the error. */
export function parseLease(text: string, what: string): bigint {
  const id = parseInt64(text, 16);
  if (typeof id === "string") throw badArguments(`bad ${what} (${id}), expecting ID in Hex`);
  return id;
}

/** Formats a lease ID like Go's %016x. */
export function leaseName(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}

/** Parses a hexadecimal member ID. Returns Go's error message if the text is invalid. */
export function parseMemberId(text: string): bigint | string {
  if (!/^[0-9a-fA-F]+$/.test(text)) return `strconv.ParseUint: parsing ${JSON.stringify(text)}: invalid syntax`;
  const id = BigInt(`0x${text}`);
  return id < 2n ** 64n ? id : `strconv.ParseUint: parsing ${JSON.stringify(text)}: value out of range`;
}
