import assert from "node:assert/strict";
import { test } from "node:test";
import { joining } from "../../../../src/harness/cluster/targets/join-flags.ts";

test("a member joins those that belong to the cluster now, and finds later ones behind their proxies, too", () => {
  const flags = (cluster: string, state: string, dials: string): readonly string[] =>
    `--name n2 --initial-cluster ${cluster} --initial-cluster-state ${state} --peer-dial-override ${dials}`.split(" ");
  assert.deepEqual(
    joining(flags("n1=http://h:1,n2=http://h:2,n3=http://h:3", "new", "n1=http://h:21,n3=http://h:23"), [
      "http://h:3",
      "http://h:2",
    ]),
    flags("n2=http://h:2,n3=http://h:3", "existing", "http://h:1=http://h:21,n3=http://h:23"),
  );
});
