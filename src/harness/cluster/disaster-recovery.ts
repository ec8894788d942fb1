/** Rebuilds a launched cluster as etcd's operators do: with `snapshot restore`, or with `--force-new-cluster`. */

import { basename, resolve } from "node:path";
import { assert } from "../../base/assert.ts";
import { logTail } from "../host/managed-process.ts";
import { type DisasterRecovery, LaunchError } from "./cluster.ts";
import type { Member } from "./member.ts";
import type { ClusterOptions } from "./options.ts";
import { memberDataDir, memberLogFile } from "./paths.ts";

export class MemberRecovery implements DisasterRecovery {
  readonly backupFile: string;
  readonly #members: readonly Member[];
  readonly #options: ClusterOptions;
  #hasBegun = false;

  constructor(members: readonly Member[], options: ClusterOptions) {
    this.backupFile = resolve(memberDataDir(options.runDir, "backup.db"));
    this.#members = members;
    this.#options = options;
  }

  begin(from: "backup" | "member"): void {
    if (this.#hasBegun) throw new Error("a run can restore its cluster only once");
    if (from === "backup" && this.#options.target.restoreTool === undefined)
      throw new Error("a backup can be restored only if the plan lists that fault");
    this.#hasBegun = true;
  }

  async restoreBackup(bump: number, signal: AbortSignal): Promise<void> {
    // No tool may still be running when a failure is reported.
    const results = await Promise.allSettled(this.#members.map((member) => this.#restore(member, bump, signal)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  async forceNewCluster(name: string): Promise<void> {
    const member = this.#members.find((each) => each.name === name);
    assert(member !== undefined, "the survivor is an initial member", { name });
    await member.restartWith({ "--force-new-cluster": true });
  }

  async #restore(member: Member, bump: number, signal: AbortSignal): Promise<void> {
    const { runDir, target } = this.#options;
    assert(target.restoreTool !== undefined, "`begin` has found the tool");
    const argumentsFor = (backup: string, dataDir: string): readonly string[] =>
      [
        ["snapshot", "restore", backup],
        ["--name", member.name],
        ["--data-dir", dataDir],
        ["--initial-advertise-peer-urls", member.peerUrl],
        ["--initial-cluster", this.#members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",")],
        // A new token gives new ids, which keep a member of the lost cluster from rejoining.
        ["--initial-cluster-token", `${basename(runDir)}-restored`],
        bump === 0 ? [] : ["--bump-revision", String(bump), "--mark-compacted"],
      ].flat();
    const logFile = memberLogFile(runDir, `${member.name}-restore`);
    const job = { tool: target.restoreTool, backup: this.backupFile, argumentsFor, logFile, signal };
    const exit = await member.restoreData(job).catch((error: Error) => {
      throw new LaunchError(`cannot run \`snapshot restore\` for ${member.name}: ${error.message}`);
    });
    if (exit.code === 0) return;
    const reason = signal.aborted ? "it did not finish in time" : logTail(logFile, 1).trim();
    throw new Error(`\`snapshot restore\` failed for ${member.name}: ${reason}`);
  }
}
