/** A fixed subset of `npm run test:liveness`, on shortened plans. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Breakage } from "./breakages.ts";
import { runOnBroken } from "./broken-store.ts";

const SUBSET: readonly (readonly [Breakage, string, RegExp])[] = [
  [{ shape: "unlock", how: "errors", from: "leader-change" }, "8s", /unlock did not recover on .*broken on purpose/],
  [{ shape: "watch-progress", how: "silence", from: "start" }, "6s", /watch-progress did not recover on n1, n2, n3/],
];

describe("a broken store", { concurrency: true }, () => {
  for (const [breakage, duration, cause] of SUBSET)
    test(`${breakage.shape}: ${breakage.how} from the ${breakage.from}`, async () => {
      const { code, stdout, stderr } = await runOnBroken(
        breakage,
        "--seed",
        "1",
        "--duration",
        duration,
        "--rate",
        "100",
      );
      // A starved host can make the same evidence inconclusive, or only the errors of the load beside it.
      assert.equal(code, /^VERDICT INCONCLUSIVE.*The host starved the run/s.test(stdout) ? 3 : 1, stdout + stderr);
      assert.match(stdout, cause);
    });
});
