/** A repository of 32 commits of this checkout's etcd-ts, with two planted bugs and a commit that does not compile. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ScratchRepository } from "../../support/git.ts";

const COMMITS = 32;
const SERVICE = "src/etcd/service/kv.ts";
const PUT = "    if (!this.#fits(costOfPut(request)))";

interface Plant {
  readonly commit: number;
  readonly subject: string;
  /** A statement for the start of `KvService.put`, and the declarations that it needs. */
  readonly statement: string;
  readonly declarations: string;
}

/** In half of its starts, a member acknowledges every fifth put but stores another key. */
export const LOST_WRITE: Plant = {
  commit: 21,
  subject: "Plant a lost write",
  statement: "if (LOSES_WRITES && ++puts % 5 === 0) request = { ...request, key: Uint8Array.of(1) };",
  declarations: "const LOSES_WRITES = Math.random() < 0.5;\nlet puts = 0;",
};

export const SLOW_FUNCTION = "auditRequest";
/** Spins for a fifth of the CPU time that the process has used otherwise, so that the share is the same on any host. */
export const WASTED_CPU: Plant = {
  commit: 11,
  subject: "Plant 20 % of CPU",
  statement: `${SLOW_FUNCTION}();`,
  declarations: `
let auditedMicros = 0;
let checksum = 0;
function usedMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
let owedMicros = 0;
function ${SLOW_FUNCTION}(): void {
  const start = usedMicros();
  if (auditedMicros > 0) owedMicros += (start - auditedMicros) / 5;
  for (auditedMicros = start; auditedMicros - start < owedMicros; auditedMicros = usedMicros())
    for (let i = 0; i < 50_000; i++) checksum = (checksum * 31 + i) & 0xffffff;
  owedMicros -= auditedMicros - start;
}`,
};

const BROKEN_COMMIT = 16;

/**
 * Creates the repository from the package in the working directory. Its first commit has the tag `first`, and the last
 * one that loses no writes has `last-correct`.
 */
export function plantBugs(root: string): void {
  const repository = new ScratchRepository(root);
  for (const path of ["src", "package.json", "package-lock.json", "tsconfig.json"])
    cpSync(path, join(root, path), { recursive: true });
  let service = readFileSync(SERVICE, "utf8");
  assert.ok(service.includes(PUT), `${SERVICE} no longer has the line before which the bugs are planted`);
  for (let commit = 1; commit <= COMMITS; commit++) {
    const plant = [LOST_WRITE, WASTED_CPU].find((candidate) => candidate.commit === commit);
    if (plant !== undefined) service = `${service.replace(PUT, `${plant.statement}\n${PUT}`)}\n${plant.declarations}\n`;
    const lastLine = commit === BROKEN_COMMIT ? "const = ;" : `// Change ${commit}`;
    repository.commit(plant?.subject ?? `Change ${commit}`, { [SERVICE]: `${service}${lastLine}\n` });
    if (commit === 1) repository.git("tag", "first");
    if (commit === LOST_WRITE.commit - 1) repository.git("tag", "last-correct");
  }
}
