/**
 * Compares the CPU time of large puts with Go etcd's, on one member. The servers get the same puts in lockstep, so that
 * both see the same free cores and their stores grow alike.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../src/base/prng.ts";
import { PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { type Calls, connectAll, load, rawMethod } from "./load.ts";
import type { Measurement } from "./measurements.ts";
import { cpuMicrosPerRequest, mediansOf, type PairOptions, withMembers } from "./pair.ts";
import { keyAt } from "./requests.ts";
import type { BenchMember } from "./servers.ts";

interface Case {
  readonly valueBytes: number;
  /** The puts after which one server waits for the other. */
  readonly putsPerStep: number;
}

const CASES: readonly Case[] = [
  { valueBytes: 10_000, putsPerStep: 200 },
  { valueBytes: 100_000, putsPerStep: 50 },
];
const KEYS = 100;
/** Each has one request in flight. */
const CONNECTIONS = 5;
const WARM_ROUNDS = 2;
const STEP_TIMEOUT_MS = 60_000;
/** Both servers commit their write buffer within 100 ms, and that is part of a put's cost. */
const COMMIT_WAIT_MS = 200;

/** A round has `steps` steps. The cases share their members, so the first one's many puts also warm them up. */
export function measureLargePuts(options: PairOptions, steps: number): Promise<readonly Measurement[]> {
  return withMembers(options, async (sides) => {
    const measurements: Measurement[] = [];
    for (const each of CASES) {
      const name = `${each.valueBytes / 1000} kB`;
      options.log(`puts: ${name}`);
      measurements.push({
        section: `Large puts, ${CONNECTIONS} x 1`,
        name: `server CPU per put of ${name}`,
        unit: "us",
        ...mediansOf(await measure(sides, each, steps, options.rounds)),
        target: { kind: "ratio-at-most", value: 1.2 },
      });
    }
    return measurements;
  });
}

async function measure(
  sides: readonly BenchMember[],
  { valueBytes, putsPerStep }: Case,
  steps: number,
  rounds: number,
): Promise<readonly (readonly number[])[]> {
  const clients = await Promise.all(
    sides.map(async (member) => ({ connections: await connectAll(member, CONNECTIONS), puts: putsOf(valueBytes) })),
  );
  const until = { durationMs: STEP_TIMEOUT_MS, callsMax: putsPerStep };
  const runRound = async (): Promise<void> => {
    for (let step = 0; step < steps; step++)
      await Promise.all(clients.map(({ connections, puts }) => load(connections, 1, puts, until)));
    await delay(COMMIT_WAIT_MS);
  };
  try {
    const samples: (readonly number[])[] = [];
    for (let round = 0; round < WARM_ROUNDS + rounds; round++)
      samples.push(await cpuMicrosPerRequest(sides, steps * putsPerStep, runRound));
    return samples.slice(WARM_ROUNDS);
  } finally {
    for (const connection of clients.flatMap(({ connections }) => connections)) connection.close();
  }
}

/** Puts of a random value that cycle through the keys. A constant value would flatter a CRC's table lookups. */
function putsOf(valueBytes: number): Calls {
  const prng = new Prng(1);
  const value = Uint8Array.from({ length: valueBytes }, () => prng.below(256));
  const requests = Array.from({ length: KEYS }, (_, i) =>
    PutRequest.encode(PutRequest.create({ key: keyAt(i), value })),
  );
  let sent = 0;
  return { method: rawMethod(KV.Put), next: () => requests[sent++ % KEYS] as Uint8Array };
}
