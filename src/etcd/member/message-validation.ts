/**
 * Checks the structure of a peer's message before the raft core sees it. The core trusts its input: a malformed message
 * would stop this member, and a malformed membership change, once committed, every member at every start.
 */
import { CodecError } from "../../base/codec.ts";
import { decodeMember } from "../cluster/member-codec.ts";
import type { Message } from "../model.ts";
import { decodeConfigEntry, isConfigData } from "../raft/configuration.ts";

/** Throws `CodecError` for a message that no member would send in any state. */
export function checkMessage(message: Message): void {
  if (message.kind === "append") checkEntries(message);
  else if (message.kind === "propose-change") {
    const { change, context } = message;
    const { id } = decodeMember(context);
    const adds = change.kind === "add-voter" || change.kind === "add-learner";
    if (adds && (id === 0n || id !== change.member))
      throw new CodecError("an add-member proposal does not carry the member that it adds");
  }
}

function checkEntries({ term, previousIndex, previousTerm, entries }: Extract<Message, { kind: "append" }>): void {
  let lastIndex: number = previousIndex;
  let lastTerm = previousTerm;
  for (const entry of entries) {
    if (entry.index !== ++lastIndex) throw new CodecError("the entries of an append are not contiguous");
    if (entry.term < lastTerm || entry.term > term) throw new CodecError("the terms of an append are out of order");
    lastTerm = entry.term;
    if (entry.kind !== "config") continue;
    if (!isConfigData(entry.data)) throw new CodecError("a config entry is malformed");
    decodeMember(decodeConfigEntry(entry).context);
  }
}
