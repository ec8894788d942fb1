/** All cases of `bench/interfaces`, and the entries that have none. A test fails if an entry is in neither list. */
import type { Case } from "./case.ts";
import { LIBRARY_CASES } from "./cases/library.ts";
import { PLAN_CASES } from "./cases/plans.ts";
import { RUN_CASES } from "./cases/runs.ts";
import { SERVER_CASES } from "./cases/server.ts";
import { STORED_CASES } from "./cases/stored.ts";

export const CASES: readonly Case[] = [...PLAN_CASES, ...STORED_CASES, ...RUN_CASES, ...SERVER_CASES, ...LIBRARY_CASES];

const PLUGIN_HELPER = "a helper for plugins, whose input does not grow";

/** The reason for each entry without a case. */
export const UNTIMED: Readonly<Record<string, string>> = {
  "faultline fetch": "needs Kubernetes",
  "faultline worker": "runs only in a pod of Kubernetes",
  "faultline bisect": "downloads or compiles every build that it tests, and then does the work of `fixed` or `compare`",
  "library chooseMember": PLUGIN_HELPER,
  "library clientProxy": PLUGIN_HELPER,
  "library peerProxy": PLUGIN_HELPER,
  "library etcdFlags": PLUGIN_HELPER,
  "library compare": "builds one comparison of a transaction, whose input does not grow",
};
