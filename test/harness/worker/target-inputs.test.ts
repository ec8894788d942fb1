/** The files that a target brings to a shard, and the targets that a shard cannot have. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { BUILT_IN as registry } from "../../../src/harness/registry.ts";
import { InputCollector } from "../../../src/harness/worker/inputs.ts";
import { temporaryFolder } from "../../support/resources.ts";

const root = temporaryFolder();

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
}

test("a target file brings the files beside it, and what cannot be brought is refused", () => {
  const role = (command: string): string =>
    `{ name: store, roles: [{ name: store, command: [${command}, "{client}"] }] }`;
  write({ "t/good.yaml": role('bin/start, "--config={dir}/store.conf"'), "t/bin/start": "", "t/store.conf": "" });
  write({
    "t/folder.yaml": role('start, "{dir}/bin"'),
    "t/large.yaml": role("./large"),
    "t/large": "x".repeat(2 ** 24),
  });
  const add = (text: string): readonly string[] => {
    const collector = new InputCollector();
    collector.addTarget(text, registry);
    return Object.keys(collector.inputs.files).map((file) => file.slice(root.length));
  };
  assert.deepEqual(add(join(root, "t/good.yaml")), ["/t/good.yaml", "/t/bin/start", "/t/store.conf"]);
  for (const text of ["ts", "etcd", "etcd@3.7.3", "etcd=/opt/etcd", "ts=/opt/last", "kine"])
    assert.deepEqual(add(text), []);
  for (const [text, message] of [
    [join(root, "t/folder.yaml"), /t\/bin, which is not a regular file/],
    [join(root, "t/large.yaml"), /exceed 16 MiB/],
    ["ts=last", /is a build on this machine/],
    ["etcd=bin/etcd", /is a build on this machine/],
    ["endpoints=127.0.0.1:2379", /is a running cluster/],
  ] as const)
    assert.throws(() => add(text), { kind: "usage", message });
});
