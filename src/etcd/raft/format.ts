/** Formats entries and messages as text, for simulator traces and test scenarios. */
import { assert, unreachable } from "../../base/assert.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import type { Change, Configuration, Entry, Message } from "../model.ts";
import { decodeConfigEntry } from "./configuration.ts";

/** Returns a member's display name. Default: its id in hex. */
export type MemberName = (id: MemberId) => string;

const SHOWN_BYTES = 16;

/** Formats an entry as `index@term` and its payload: `7@2 "put"`, `8@2 empty`, `9@2 config n1 n2, learners n3`. */
export function formatEntry(entry: Entry, name: MemberName = hex): string {
  const { index, term, kind, data } = entry;
  if (kind === "config")
    return `${index}@${term} config ${formatConfiguration(decodeConfigEntry(entry).configuration, name)}`;
  return `${index}@${term} ${data.length === 0 ? "empty" : formatData(data)}`;
}

export function formatConfiguration({ voters, learners }: Configuration, name: MemberName = hex): string {
  const listed = voters.length === 0 ? "none" : voters.map(name).join(" ");
  return learners.length === 0 ? listed : `${listed}, learners ${learners.map(name).join(" ")}`;
}

export function formatEntries(entries: readonly Entry[], name: MemberName): string {
  return entries.map((entry) => formatEntry(entry, name)).join(", ");
}

function formatChange({ kind, member }: Change, name: MemberName): string {
  return `${kind} ${name(member)}`;
}

/** Quotes short printable data. Anything else is shown by its size. */
function formatData(data: Uint8Array): string {
  const printable = data.length <= SHOWN_BYTES && data.every((byte) => byte >= 0x20 && byte < 0x7f);
  return printable ? JSON.stringify(String.fromCharCode(...data)) : `${data.length} bytes`;
}

/** One line for one message: `n1 -> n2 term 2 append after 6@1: 7@2 "put"; commit 6`. */
export function formatMessage(message: Message, name: MemberName = hex): string {
  assert(message.from !== message.to, "messages travel between members", { from: message.from });
  return `${name(message.from)} -> ${name(message.to)} term ${message.term} ${formatBody(message, name)}`;
}

function formatBody(message: Message, name: MemberName): string {
  switch (message.kind) {
    case "append": {
      const { previousIndex, previousTerm, entries, commit } = message;
      const list = entries.length === 0 ? "nothing" : formatEntries(entries, name);
      return `append after ${previousIndex}@${previousTerm}: ${list}; commit ${commit}`;
    }
    case "append-response":
      if (message.rejected === null) return `append-response matches to ${message.index}`;
      return `append-response rejects ${message.index}, hint ${message.rejected.hintIndex}@${message.rejected.hintTerm}`;
    case "heartbeat":
      return `heartbeat commit ${message.commit}${formatRound(message.readRound)}`;
    case "heartbeat-response":
      return `heartbeat-response${formatRound(message.readRound)}`;
    case "vote":
    case "pre-vote":
      return `${message.kind} last ${message.lastIndex}@${message.lastTerm}${message.transfer ? " by transfer" : ""}`;
    case "vote-response":
    case "pre-vote-response":
      return `${message.kind} ${message.granted ? "granted" : "refused"}`;
    case "propose":
      return `propose #${message.sequence}: ${message.data.map(formatData).join(", ")}`;
    case "propose-refused":
      return `propose-refused #${message.sequence} after ${message.taken}`;
    case "propose-change":
      return `propose-change #${message.sequence}: ${formatChange(message.change, name)}`;
    case "change-refused":
      return `change-refused #${message.sequence}: ${message.reason}`;
    case "timeout-now":
      return "timeout-now";
    case "read-index":
      return `read-index #${message.id}`;
    case "read-index-response":
      return `read-index-response #${message.id} ${message.index === null ? "refused" : `index ${message.index}`}`;
    default:
      return unreachable(message);
  }
}

function formatRound(round: number): string {
  return round === 0 ? "" : ` round ${round}`;
}
