/** Plans that a launched cluster can run, and a running cluster of one member cannot. */

const PHASE = { name: "steady", open: { ratePerSecond: 50 }, duration: "2s", mix: { put: 1 } };
export const PLAIN_PLAN = { name: "plan", phases: [PHASE] };

/** By the key that the refusal names. */
export const REFUSED_PLANS = {
  "api.edgeValues": { ...PLAIN_PLAN, api: { edgeValues: true } },
  topology: { ...PLAIN_PLAN, topology: { sites: ["a", "b"], rtt: "10ms" } },
  via: { ...PLAIN_PLAN, phases: [{ ...PHASE, via: "follower" }] },
};
