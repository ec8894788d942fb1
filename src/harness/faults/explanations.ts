/** The texts for `BuiltInFault.explains` that several kinds share. */

export const FLOOR_TEXT = "Any error above [the floor](checks.md#the-floor)";

export const EXPLAINS: Readonly<Record<"absence" | "calls" | "links" | "steps" | "impairment" | "nothing", string>> = {
  absence: "The errors and waits of the members that it takes out. Everything if no quorum remains.",
  calls: "Timeouts and backpressure of the requests that overlap a call, above [the floor](checks.md#the-floor).",
  links: "What [its links](checks.md#network-faults) explain.",
  steps: `${FLOOR_TEXT}. A member that it stops, adds or removes is no part of the majority meanwhile.`,
  impairment: `${FLOOR_TEXT}. Everything while an affected member leads, because its heartbeats can keep it in office while it commits nothing.`,
  nothing: "Nothing: it affects only an application.",
};
