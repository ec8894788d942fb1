/**
 * Warms up the two builds of a fresh pair. A server on a just-in-time compiler, such as etcd-ts, needs several times
 * its usual CPU for its first thousands of requests, and that would hide a change of its own code.
 */
import { sum } from "../../../base/sum.ts";
import { COST_CASES } from "../../model/costs.ts";
import { allEnded } from "../../run/launch/with-cluster.ts";
import { type ActiveCase, workOf } from "./cases/catalogue.ts";
import type { Send } from "./cases/work.ts";
import { withCase } from "./measure.ts";
import { sendAll } from "./requests.ts";
import type { CaseRun, CostSide } from "./side.ts";
import { type Both, SIDES, type Side, SideFailure, together } from "./sides.ts";

/** The warm-up sends the requests of the concurrent cases, all kinds at once. */
const MIX = COST_CASES.filter((costCase) => costCase.kind === "concurrent");
/** Few clients keep the batches small. Large ones would leave cold all the code that runs once for each batch. */
const CLIENTS_PER_KIND = 8;
/** Go compiles ahead of time, so two stores in Go need only one round of this many requests of each kind. */
const GO_COUNT = 100;
/**
 * The requests of each kind in the first round of other stores. The compiler's own work keeps the CPU per request level
 * for about that long, so shorter rounds would end the warm-up before the CPU has begun to fall.
 */
const FIRST_COUNT = 1000;
/** No round starts once this many requests of each kind have been sent, or this much time has passed. */
const BOUND = { count: 8000, wallMs: 20_000 } as const;
/** The CPU per request is still falling if a round needs less than this share of every round before it. */
const FALLING_SHARE = 0.9;

interface WarmUpRound {
  /** The requests of each kind. */
  readonly count: number;
  readonly cpuNs: Both<number>;
}

/**
 * The requests of each kind for the next round. Null once the warm-up is over. Each round is as long as all before it,
 * because the CPU per request falls ever more slowly, and rounds of one length would soon differ by less than noise.
 */
export function nextWarmUpCount(rounds: readonly WarmUpRound[], elapsedMs: number, areInGo: boolean): number | null {
  if (rounds.length === 0) return areInGo ? GO_COUNT : FIRST_COUNT;
  const sent = sum(rounds.map(({ count }) => count));
  if (areInGo || sent >= BOUND.count || elapsedMs >= BOUND.wallMs) return null;
  const isFalling = SIDES.some((side) => {
    const perRequest = rounds.map(({ count, cpuNs }) => cpuNs[side] / count);
    return (perRequest.at(-1) as number) < FALLING_SHARE * Math.min(...perRequest.slice(0, -1));
  });
  return isFalling ? sent : null;
}

/** Sends both builds the same requests, until the CPU per request of both has stopped falling. */
export async function warmUpPair(sides: Both<CostSide>): Promise<void> {
  const scraped = await together((side) => sides[side].meter.scrape());
  const areInGo = SIDES.every((side) => scraped[side].goroutines !== undefined);
  const cases = MIX.filter(({ request }) => sides.a.store.sendsKeepalives || request !== "keepalive");
  await withMix(sides, cases, [], async (mix) => {
    const rounds: WarmUpRound[] = [];
    const startMs = performance.now();
    for (;;) {
      const count = nextWarmUpCount(rounds, performance.now() - startMs, areInGo);
      if (count === null) return;
      const sendRound = (side: Side): Promise<unknown> =>
        allEnded(mix.map((sends) => sendAll(count, sends[side], CLIENTS_PER_KIND)));
      rounds.push({ count, cpuNs: await together((side) => sides[side].meter.cpuNsOf(() => sendRound(side))) });
    }
  });
}

/** Prepares those of the cases that both builds serve, calls `use` with them and with `prepared`, and closes them. */
async function withMix(
  sides: Both<CostSide>,
  [costCase, ...rest]: readonly ActiveCase[],
  prepared: readonly Both<Send>[],
  use: (mix: readonly Both<Send>[]) => Promise<void>,
): Promise<void> {
  if (costCase === undefined) return await use(prepared);
  await withCase(sides, costCase, async (runs) => {
    const sends = sides.a.store.offers(workOf(costCase).requires) ? await tried(runs) : [];
    await withMix(sides, rest, [...prepared, ...sends], use);
  });
}

/** Empty if a build fails the request. The case of that request reports the failure, and the other cases stay warm. */
async function tried(runs: Both<CaseRun>): Promise<readonly Both<Send>[]> {
  try {
    const sends = await together((side) => runs[side].prepare(FIRST_COUNT, CLIENTS_PER_KIND));
    await together((side) => sends[side](0, 0));
    return [sends];
  } catch (error) {
    if (error instanceof SideFailure) return [];
    throw error;
  }
}
