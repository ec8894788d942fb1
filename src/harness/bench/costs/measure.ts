/** Measures one case on both builds: the same requests, equally often, on one build at a time. */
import { type ActiveCase, clientsOf, workOf } from "./cases/catalogue.ts";
import type { Costs } from "./readings.ts";
import { CaseRun, type CostSide, type Pace } from "./side.ts";
import { type Both, eachSide, inTurn, type Side, together } from "./sides.ts";
import { type Turns, takingTurns, turnLength } from "./turns.ts";

/** A burst takes `cpuMs` of the cheaper build's CPU, unless the slower build would need more than `wallMs` for it. */
const BURST = { cpuMs: 250, wallMs: 500 } as const;
const TRIAL = { cpuMs: 80, wallMs: 100 } as const;
/**
 * If one build is `ratio` times slower, its burst may take `stretch` times as long. Otherwise the faster build's burst,
 * which has as many requests, would be too short to measure.
 */
const LOPSIDED = { ratio: 40, stretch: 4 } as const;
/** The requests of a burst. With at least three of each client, one slow response cannot determine the median. */
const COUNT = { min: 3, max: 5000 } as const;
/** A burst is repeated with more requests if it falls short of `BURST` by more than this factor. */
const SHORTFALL_MAX = 4;
/**
 * The builds take turns only if their paces are within this ratio. The faster build would otherwise be idle for most of
 * its burst, and its idle rate would drown its costs.
 */
const TURNS_RATIO_MAX = 4;

/** How many requests take the CPU or wall time in `aim`, given what one request takes on each build. */
export function countFor(aim: Pace, { a, b }: Both<Pace>, countMax: number = COUNT.max): number {
  const byCpu = aim.cpuMs / Math.min(a.cpuMs, b.cpuMs);
  const slowerMs = Math.max(a.wallMs, b.wallMs);
  const isLopsided = slowerMs > LOPSIDED.ratio * Math.min(a.wallMs, b.wallMs);
  const byWall = (aim.wallMs * (isLopsided ? LOPSIDED.stretch : 1)) / slowerMs;
  return Math.floor(Math.min(byCpu, byWall, countMax));
}

interface Burst {
  readonly count: number;
  readonly hasTurns: boolean;
}

/** Repeats the case's request on both builds in growing trial rounds, and returns how its burst is to be sent. */
export async function rehearse(runs: Both<CaseRun>, costCase: ActiveCase): Promise<Burst> {
  const { countMax = COUNT.max } = workOf(costCase);
  const clients = clientsOf(costCase);
  for (let count = clients; ;) {
    const paces = await together((side) => runs[side].warmUp(count));
    const next = countFor(TRIAL, paces, countMax / 3);
    if (next >= 2 * count) {
      count = next;
      continue;
    }
    const burst = Math.max(COUNT.min * clients, countFor(BURST, paces, countMax));
    const areClose = Math.abs(Math.log(paces.a.wallMs / paces.b.wallMs)) < Math.log(TURNS_RATIO_MAX);
    return { count: burst, hasTurns: areClose && turnLength(burst, clients) < burst };
  }
}

/** Calls `use` with the case's connection to each build, and closes both. Rejects with `SideFailure`. */
export async function withCase<Result>(
  sides: Both<CostSide>,
  costCase: ActiveCase,
  use: (runs: Both<CaseRun>) => Promise<Result>,
): Promise<Result> {
  const runs = eachSide((side) => new CaseRun(sides[side], costCase));
  try {
    return await use(runs);
  } finally {
    runs.a.close();
    runs.b.close();
  }
}

/** Rejects with `SideFailure`. */
export async function measureCase(sides: Both<CostSide>, costCase: ActiveCase, first: Side): Promise<Both<Costs>> {
  const costs = await withCase(sides, costCase, async (runs) => {
    const measureRound = async (count: number, hasTurns = false): Promise<Both<Costs>> => {
      const sends = await together((side) => runs[side].prepare(count));
      await together((side) => (workOf(costCase).isForHeap ? sides[side].settle() : sides[side].meter.rest()));
      const measure = (side: Side, turns?: Turns): Promise<Costs> =>
        costCase.kind === "job" ? runs[side].job(sends[side]) : runs[side].burst(sends[side], count, turns);
      const measured = await (hasTurns ? takingTurns(first, measure) : inTurn(first, measure));
      await together((side) => runs[side].cleanUp());
      return measured;
    };
    if (costCase.kind === "job") return await measureRound(1);
    const { count, hasTurns } = await rehearse(runs, costCase);
    return await fullBurst(count, (each) => measureRound(each, hasTurns), workOf(costCase).countMax);
  });
  const remains = await together((side) => sides[side].remains(costCase));
  return eachSide((side) => ({ ...costs[side], values: { ...costs[side].values, ...remains[side] } }));
}

/**
 * Measures a burst, and repeats it with more requests if it was too short. That happens after a stall in a trial round,
 * and the measurement floors of a short burst would hide any cost.
 */
export async function fullBurst(
  count: number,
  measureRound: (count: number) => Promise<Both<Costs>>,
  countMax?: number,
): Promise<Both<Costs>> {
  const costs = await measureRound(count);
  const paces = eachSide((side) => {
    const { latency = 0, cpu = latency } = costs[side].values;
    return { cpuMs: Math.max(0, cpu) / 1e6, wallMs: latency / 1e6 };
  });
  const wanted = countFor(BURST, paces, countMax);
  return wanted > SHORTFALL_MAX * count ? await fullBurst(wanted, measureRound, countMax) : costs;
}
