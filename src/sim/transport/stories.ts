/** Sequences of faults for the seeds with the production transport, in situations that only it treats specially. */
import type { Prng } from "../../base/prng.ts";
import type { PlannedFault, Scenario } from "../model.ts";
import type { TransportPlan } from "./plan.ts";

type Step = Omit<PlannedFault, "number">;

/** Appends a random choice of the sequences to `faults`. */
export function withTransportStories(
  faults: readonly PlannedFault[],
  rng: Prng,
  { members, spares, healMs }: Pick<Scenario, "members" | "spares" | "healMs">,
  { addressing }: TransportPlan,
): readonly PlannedFault[] {
  const anyTime = (): number => 1_000 + rng.below(healMs - 6_000);
  const steps: Step[] = [];
  if (spares > 0 && rng.float() < 0.6) steps.push(...unknownLeader(rng, members));
  if (rng.float() < 0.4)
    steps.push({ atMs: anyTime(), durationMs: 1, fault: { kind: "membership", change: "update", leader: false } });
  if (rng.float() < 0.4)
    steps.push({ atMs: anyTime(), durationMs: 1_500, fault: { kind: "crash", target: "leader", how: "stop" } });
  if (members > 3 && rng.float() < 0.5)
    steps.push({ atMs: anyTime(), durationMs: 1, fault: { kind: "membership", change: "remove", leader: false } });
  if (addressing.kind === "moving")
    steps.push({
      atMs: anyTime(),
      durationMs: 3_500,
      fault: { kind: "crash", target: addressing.machine, how: "kill" },
    });
  return [...faults, ...steps.map((step, i) => ({ ...step, number: faults.length + i }))];
}

/** A member is down while another joins and becomes the leader, so it must answer a peer that it does not list. */
function unknownLeader(rng: Prng, members: number): Step[] {
  const transfer = { kind: "transfer", target: members } as const;
  return [
    { atMs: 1_000, durationMs: 6_000, fault: { kind: "crash", target: rng.below(members), how: "kill" } },
    // The request is lost if it goes to the member that is down.
    ...[3_500, 4_500].map((atMs): Step => {
      return { atMs, durationMs: 1, fault: { kind: "membership", change: "add-voter", leader: false } };
    }),
    ...[5_800, 6_500].map((atMs) => ({ atMs, durationMs: 1, fault: transfer })),
  ];
}
