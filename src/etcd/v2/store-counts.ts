/** The counters of `/v2/stats/store`: what this process has read and applied since it started. */
import { V2Action } from "../../proto/gen/v2pb.ts";

const NAMES = {
  [V2Action.SET]: "sets",
  [V2Action.DELETE]: "delete",
  [V2Action.UPDATE]: "update",
  [V2Action.CREATE]: "create",
  [V2Action.COMPARE_AND_SWAP]: "compareAndSwap",
  [V2Action.COMPARE_AND_DELETE]: "compareAndDelete",
} as const;

export class StoreCounts {
  readonly #counts = new Map<string, number>(
    ["gets", ...Object.values(NAMES)]
      .flatMap((name) => [`${name}Success`, `${name}Fail`])
      .concat("expireCount")
      .map((name) => [name, 0]),
  );

  /** The counts under etcd's names. */
  get byName(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }

  read(succeeded: boolean): void {
    this.#add(succeeded ? "getsSuccess" : "getsFail");
  }

  applied(action: V2Action, succeeded: boolean): void {
    this.#add(action === V2Action.EXPIRE ? "expireCount" : `${NAMES[action]}${succeeded ? "Success" : "Fail"}`);
  }

  #add(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }
}
