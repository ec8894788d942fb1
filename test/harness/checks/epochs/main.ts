/**
 * Compares checking in tiny epochs with checking whole, on generated histories or on those of run folders.
 *
 *   npm run program -- harness/checks/epochs [--seed FIRST] [--cases 10000] [--family NAME] [FOLDER...]
 *
 * Exits with 1 if one of the two passes and the other fails, if no cut was made, or if epochs leave more than one
 * history in a thousand undecided.
 */
import { parseArgs } from "node:util";
import { GENERATED, storedCase } from "./cases.ts";
import { type Case, compare, describe } from "./equivalence.ts";

/** Not zero, because a fresh seed may yield a response that only released records can decide. */
const UNDECIDED_SHARE_MAX = 0.001;
const SHOWN_MAX = 3;
const STORED_EPOCHS = 40;

const { values, positionals: folders } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: "1" },
    cases: { type: "string", default: "10000" },
    family: { type: "string" },
  },
});

async function campaign<Id>(name: string, ids: readonly Id[], caseOf: (id: Id) => Case | Promise<Case>): Promise<void> {
  const pairs = new Map<string, number>();
  const sums = { cuts: 0, floors: 0, undecided: 0 };
  for (const id of ids) {
    const compared = compare(await caseOf(id));
    const { whole, inEpochs } = compared;
    const pair = whole === inEpochs ? whole : `${whole} but ${inEpochs} in epochs`;
    pairs.set(pair, (pairs.get(pair) ?? 0) + 1);
    sums.cuts += compared.cuts;
    sums.floors += compared.floors;
    if (whole === inEpochs) continue;
    if (pairs.get(pair)! <= SHOWN_MAX) console.log(`${name} ${id}\n${describe(compared)}`);
    if (whole === "unknown") continue;
    if (inEpochs === "valid" || inEpochs === "invalid") process.exitCode = 1;
    else sums.undecided++;
  }
  const counts = Array.from(pairs, ([pair, count]) => `${count} ${pair}`).join(", ");
  console.log(`${name}: ${counts}; ${sums.cuts} cuts, ${sums.floors} rises of the floor`);
  if (sums.cuts === 0 || sums.undecided > UNDECIDED_SHARE_MAX * ids.length) process.exitCode = 1;
}

if (folders.length > 0) {
  const options = { hasUnrecordedCompactions: true };
  await campaign("runs", folders, async (folder) => ({ ...(await storedCase(folder, STORED_EPOCHS)), options }));
} else {
  const seeds = Array.from({ length: Number(values.cases) }, (_, at) => Number(values.seed) + at);
  for (const name of values.family === undefined ? Object.keys(GENERATED) : [values.family])
    await campaign(name, seeds, GENERATED[name]!);
}
