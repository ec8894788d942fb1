/** Which folders of keys are removed when their watchdog has not done so. */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KeyFolder } from "../../../src/harness/host/key-folder.ts";
import { thisProcess } from "../../../src/harness/host/owner.ts";

test("a new folder of keys removes those of dead owners, and none whose owner lives or is in doubt", (t) => {
  const ownedBy = (changes: object): string => {
    const folder = new KeyFolder(new Map([["key.pem", "secret"]]));
    t.after(() => folder.remove());
    writeFileSync(join(folder.path, "owner.json"), JSON.stringify({ ...thisProcess(), ...changes }));
    return folder.path;
  };
  const living = ownedBy({});
  const doubtful = ownedBy({ start: "1@earlier", scope: "another", machine: "another" });
  const dead = ownedBy({ start: "1@earlier" });
  ownedBy({});
  assert.deepEqual([living, doubtful, dead].map(existsSync), [true, true, false]);
});
