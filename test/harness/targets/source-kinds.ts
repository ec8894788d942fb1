/** The kinds of target, and a plan, for the tests of source targets. */

import { BUILT_IN } from "../../../src/harness/registry.ts";

export const KINDS = BUILT_IN.targets;
export const PLAN = "name: p\nphases: [{ name: a, open: { ratePerSecond: 1 }, duration: 60s, mix: { put: 1 } }]\n";
