/** A build that a fault will switch to is asked about the members' flags before the launch. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { requireFlagsAccepted } from "../../../../src/harness/run/launch/other-flags.ts";

test("a refused flag is named with its build", async ({ signal }) => {
  const builds = new Map([["next", { label: "etcd-ts 9.9", parsesFlagsForVersion: true, flags: () => [] }]]);
  await requireFlagsAccepted(builds, { signal }, async () => "");
  await assert.rejects(
    requireFlagsAccepted(builds, { signal }, async () => "etcd-ts: unknown flag --odd\n"),
    {
      message: "the members would not start with etcd-ts 9.9: unknown flag --odd",
    },
  );
});
