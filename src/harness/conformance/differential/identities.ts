/** Translates between the IDs and URLs of one launch, and the placeholders and names that all launches share. */
import { GrpcError } from "../../../grpc/status.ts";
import { Cluster, Maintenance } from "../../../proto/gen/rpc.ts";
import type { Connections } from "./connections.ts";
import { isObject, type Reply } from "./reply.ts";
import { ADDED_MEMBER, type CallStep, EARLIER_VERSION, isCallOf, peerUrlPlaceholder, SPARE_URLS } from "./step.ts";

export class Identities {
  readonly names: Map<string, string> = new Map();
  readonly #values = new Map<unknown, unknown>();
  #added = 0;

  constructor(spareUrls: readonly string[]) {
    for (const [i, placeholder] of SPARE_URLS.entries()) {
      this.names.set(spareUrls[i] as string, placeholder);
      this.#values.set(placeholder, spareUrls[i]);
    }
  }

  /** Call once, before any step, so that an ID that changes later has no name. */
  async learn(connections: Connections, members: number): Promise<void> {
    for (let via = 0; via < members; via++) {
      const status = await connections.ask(Maintenance.Status, {}, { via });
      if (status instanceof GrpcError || status.header === null) continue;
      this.#name(status.header.clusterId, "(the cluster)");
      this.#name(status.header.memberId, `(n${via + 1})`);
      this.#values.set(BigInt(via + 1), status.header.memberId);
      this.#values.set(EARLIER_VERSION, `3.${Number(status.version.split(".")[1]) - 1}`);
      const list = await connections.ask(Cluster.MemberList, {}, { via });
      for (const { name, peerUrls, clientUrls } of list instanceof GrpcError ? [] : list.members) {
        for (const url of peerUrls) this.names.set(url, peerUrlPlaceholder(name));
        this.#values.set(peerUrlPlaceholder(name), peerUrls[0]);
        for (const url of clientUrls) this.names.set(url, `(the client URL of ${name})`);
      }
    }
  }

  idOf(via: number): bigint | undefined {
    return this.#values.get(BigInt(via + 1)) as bigint | undefined;
  }

  /** Names the member that a MemberAdd has returned. */
  record({ member }: Reply): void {
    if (!isObject(member) || !/^\d+$/.test(String(member["ID"]))) return;
    const id = BigInt(String(member["ID"]));
    this.#name(id, `(added member ${++this.#added})`);
    this.#values.set(ADDED_MEMBER, id);
  }

  /** The step's request, with the values of this launch. */
  requestOf(step: CallStep): unknown {
    if (!isCallOf(step, ...Object.values(Cluster), ...Object.values(Maintenance))) return step.request;
    const actual = (value: unknown): unknown =>
      Array.isArray(value) ? value.map(actual) : (this.#values.get(value) ?? value);
    return Object.fromEntries(Object.entries(step.request as object).map(([name, value]) => [name, actual(value)]));
  }

  #name(id: bigint, name: string): void {
    this.names.set(id.toString(), name).set(id.toString(16), name);
  }
}
