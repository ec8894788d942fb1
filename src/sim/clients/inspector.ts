/** A client for the requests that take their own path through a member: MemberList, read-only Txn and Defragment. */
import type { Prng } from "../../base/prng.ts";
import { ETCD_ERRORS, isEtcdError } from "../../etcd/errors.ts";
import { RangeRequest, type RequestOp, TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { configurationOf, isSameConfiguration } from "../checkers/known-log.ts";
import { bytesOf } from "../checkers/reference-model.ts";
import { readIn } from "../checkers/responses.ts";
import type { Machine } from "../world/machine.ts";
import { KEY_PREFIX } from "./key-clients.ts";
import type { LeaseHolderParts } from "./lease-holders.ts";

export class Inspector {
  readonly #parts: LeaseHolderParts;
  readonly #rng: Prng;

  constructor(parts: LeaseHolderParts) {
    this.#parts = parts;
    this.#rng = parts.world.rng("inspector");
  }

  act(machine: Machine): void {
    this.#rng.pick([this.#listMembers, this.#readTwice, this.#defragment]).call(this, machine);
  }

  #listMembers(machine: Machine): void {
    const { probes, checker, safety } = this.#parts;
    const text = `${machine.name} list the members`;
    probes.issue({
      machine,
      text,
      isLinearizable: false,
      kind: "read",
      send: async ({ maintenance }) => {
        const members = await maintenance.members({ linearizable: true });
        return isEtcdError(members) ? members : { header: null, members };
      },
      check: ({ members }, _, { visible, last }) => {
        const listed = configurationOf(members);
        let index = Math.max(1, visible);
        while (index <= last && !isSameConfiguration(listed, safety.configurationAt(index))) index++;
        checker.expect(
          index <= last,
          text,
          () => `${members.map(({ id }) => id)}, not those of entries ${visible} to ${last}`,
        );
        return `${members.length} members`;
      },
    });
  }

  /** One linearizable range makes the whole transaction linearizable. */
  #readTwice(machine: Machine): void {
    const { probes, checker, world } = this.#parts;
    const key = `${KEY_PREFIX}${this.#rng.below(world.scenario.load.keys)}`;
    const text = `${machine.name} get ${key} twice`;
    const success = this.#rng
      .pick([
        [false, false],
        [true, false],
        [false, true],
      ])
      .map((serializable): RequestOp => {
        return { request: { kind: "requestRange", value: RangeRequest.create({ key: bytesOf(key), serializable }) } };
      });
    probes.issue({
      machine,
      text,
      isLinearizable: true,
      kind: "read",
      send: ({ kv }) => kv.txn(TxnRequest.create({ success })),
      check: ({ responses }, revision) => {
        for (const place of success.keys()) checker.expectContent(text, key, revision, readIn(responses[place]));
        return `read at ${revision}`;
      },
    });
  }

  /** It holds up the store's commits. It may be rejected, on a full disk or beside a snapshot, but must end. */
  #defragment(machine: Machine): void {
    this.#parts.probes.issue({
      machine,
      text: `${machine.name} defragment`,
      isLinearizable: false,
      mayWait: () => true,
      send: ({ maintenance }) => maintenance.defragment().catch(() => ETCD_ERRORS.stopped),
      check: () => "defragmented",
    });
  }
}
