/** Tables of packet filter rules. This is the only code that writes any, and only in the private network namespace. */
import { EnvironmentError } from "../model/exit.ts";
import { CommandFailure, runCommand } from "./exec.ts";
import { isInPrivateNetwork, networkTool } from "./private-network.ts";

const NFT_TIMEOUT_MS = 60_000;
/** Keeps a command well below the 128 KiB that Linux allows for one argument. */
const ELEMENTS_PER_COMMAND = 4000;

let tablesCreated = 0;

/**
 * A table for IPv4 and IPv6 with a name of its own, so that the clusters and faults of parallel trials leave each
 * other's rules alone. Its owner removes it. Methods reject with `EnvironmentError`.
 */
export class RuleTable {
  readonly #name: string;

  private constructor(name: string) {
    this.#name = name;
  }

  /** `lines` declare the table's sets, counters and chains. They take effect together. */
  static async create(purpose: string, lines: readonly string[]): Promise<RuleTable> {
    tablesCreated++;
    const name = `inet faultline_${purpose}_${tablesCreated}`;
    await nft([`table ${name} {`, ...lines, "}"].join("\n"));
    return new RuleTable(name);
  }

  async addElements(set: string, elements: readonly string[]): Promise<void> {
    for (let i = 0; i < elements.length; i += ELEMENTS_PER_COMMAND)
      await nft(`add element ${this.#name} ${set} { ${elements.slice(i, i + ELEMENTS_PER_COMMAND).join(", ")} }`);
  }

  /** The number of packets that a named counter has seen. */
  async packets(counter: string): Promise<number> {
    const listing = await nft(`list counter ${this.#name} ${counter}`);
    const packets = /\bpackets (\d+)/.exec(listing)?.[1];
    if (packets === undefined) throw new EnvironmentError(`nft did not list the counter ${counter}`);
    return Number(packets);
  }

  async remove(): Promise<void> {
    await nft(`delete table ${this.#name}`);
  }
}

async function nft(script: string): Promise<string> {
  if (!isInPrivateNetwork())
    throw new EnvironmentError(
      "packet filter rules need a private network namespace, which `up` and the library cannot enter: use `faultline run`",
    );
  const options = { environment: process.env, signal: new AbortController().signal, timeoutMs: NFT_TIMEOUT_MS };
  const output = await runCommand([networkTool("nft"), script], options).catch((error: unknown) => {
    if (!(error instanceof CommandFailure)) throw error;
    throw new EnvironmentError(`nft failed: ${error.stderr.trim().split("\n", 1)[0] || "no output"}`);
  });
  if (output === null) throw new EnvironmentError("nft is not installed");
  return output;
}
