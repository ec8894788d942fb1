/** Disk faults for members that run in pods. */
import type { Prng } from "../../../../base/prng.ts";
import {
  type Corruption,
  type CorruptionSite,
  type MemberDisks,
  NO_POWER_LOSS_IN_PODS,
} from "../../../cluster/disk-faults.ts";
import { DiskHooks } from "../../../cluster/disks/disk-hooks.ts";
import type { AgentConnection } from "../agent/connection.ts";

export class PodDisks extends DiskHooks implements MemberDisks {
  readonly #agentOf: (member: string) => AgentConnection;
  readonly #isSmall: boolean;

  /** `isSmall`: each volume is a tmpfs of its own. Any other may be the node's disk, which must not be filled. */
  constructor(agentOf: (member: string) => AgentConnection, isSmall: boolean) {
    // The name of a hook's file begins with its member's.
    const ownerOf = (file: string): AgentConnection => agentOf(file.split(".")[0] as string);
    super({
      replace: (name, text) => ownerOf(name).call("replaceFile", name, text),
      empty: (name) => ownerOf(name).call("emptyFile", name),
      read: (name) => ownerOf(name).call("readFile", name),
    });
    this.#agentOf = agentOf;
    this.#isSmall = isSmall;
  }

  async fill(member: string): Promise<number> {
    if (!this.#isSmall) throw new Error("the members were launched without small disks");
    return await this.#agentOf(member).call("fill");
  }

  async unfill(member: string): Promise<void> {
    await this.#agentOf(member).call("unfill");
  }

  async freeBytes(member: string): Promise<number> {
    return await this.#agentOf(member).call("freeBytes");
  }

  async corrupt(member: string, corruption: Corruption, prng: Prng): Promise<CorruptionSite> {
    return await this.#agentOf(member).call("corrupt", corruption, prng.uint32());
  }

  async cutPower(): Promise<never> {
    throw new Error(NO_POWER_LOSS_IN_PODS);
  }
}
