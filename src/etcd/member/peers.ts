/**
 * Keeps the transport's peer list up to date. It holds the members of the latest configuration, which takes effect on
 * append, plus those still in the applied state, so that a member being removed learns of its removal.
 */
import type { MemberId } from "../../base/ids.ts";
import type { ClusterTransport } from "../../env/transport.ts";
import { decodeMember } from "../cluster/member-codec.ts";
import type { MembersView } from "../cluster/members.ts";
import type { Configuration, Entry, Message } from "../model.ts";
import { decodeConfigEntry } from "../raft/configuration.ts";

export class Peers {
  readonly #transport: ClusterTransport<Message>;
  readonly #members: MembersView;
  /** Peer URLs of members whose config entry is appended but not yet applied. */
  readonly #announced = new Map<MemberId, readonly string[]>();
  #lastUpdate: { readonly configuration: Configuration; readonly list: ReturnType<MembersView["list"]> } | null = null;

  constructor(transport: ClusterTransport<Message>, members: MembersView) {
    this.#transport = transport;
    this.#members = members;
  }

  appended(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.kind !== "config") continue;
      const { context } = decodeConfigEntry(entry);
      if (context.length === 0) continue;
      const { id, peerUrls } = decodeMember(context);
      this.#announced.set(id, peerUrls);
    }
  }

  /** Updates the transport if the configuration or the member list has changed. Cheap enough to call on every turn. */
  update(configuration: Configuration): void {
    const list = this.#members.list();
    if (this.#lastUpdate?.configuration === configuration && this.#lastUpdate.list === list) return;
    this.#lastUpdate = { configuration, list };
    const peers = new Map<MemberId, readonly string[]>();
    for (const id of [...configuration.voters, ...configuration.learners]) {
      const peerUrls = this.#announced.get(id);
      if (peerUrls !== undefined) peers.set(id, peerUrls);
    }
    for (const { id, peerUrls } of list) {
      peers.set(id, peerUrls);
      this.#announced.delete(id);
    }
    peers.delete(this.#members.identity.member);
    this.#transport.setPeers(peers, this.#members.removed);
  }
}
