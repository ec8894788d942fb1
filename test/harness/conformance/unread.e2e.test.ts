/** The profile `kubernetes` on a store that differs from etcd in all that kube-apiserver does not read. */
import { deepEqual, equal, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { selectRows } from "../../../src/harness/conformance/catalogue.ts";
import type { ConformanceResult } from "../../../src/harness/conformance/conformance.ts";
import { runRows } from "../../../src/harness/conformance/runner.ts";
import { Scope } from "../../../src/harness/conformance/scope.ts";
import { channelTo, Store } from "../../../src/harness/conformance/store.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { wrongPartOf } from "./differences.ts";
import { type LaxBug, laxStore } from "./lax-store.ts";

const place = new Workspace();
after(() => place.remove());

const program = (path: string): readonly string[] => [process.execPath, fileURLToPath(new URL(path, import.meta.url))];

function targetFile(bug: LaxBug): string {
  const server = [
    ...program("../../../src/etcd/main.js"),
    "--data-dir={data}",
    "--listen-client-urls=http://{client}",
    "--advertise-client-urls=http://{client}",
    "--listen-peer-urls=http://{peer}",
  ];
  const roles = [
    { name: "backend", count: 1, command: server },
    { name: "front", count: 1, command: [...program("lax-store-main.js"), "{client}", "{link.backend}", bug] },
  ];
  const path = join(place.folder, `${bug}.yaml`);
  writeFileSync(path, JSON.stringify({ name: "lax", profile: "kubernetes", roles }));
  return path;
}

/** Few keys make comparisons fail. Many removals are sent, so that some succeed even when all requests overlap. */
function runObjects(bug: LaxBug) {
  const changes = [
    "phases.0.duration=1s",
    "phases.0.open.ratePerSecond=400",
    "phases.0.mix.remove=60",
    "keys.count=32",
  ];
  const settings = changes.flatMap((change) => ["--set", change]);
  return faultline("run", "objects", "--target", targetFile(bug), ...settings, "--seed", "1", "--out", place.reports);
}

async function conformance(bug: LaxBug, ...args: readonly string[]) {
  const common = ["--target", targetFile(bug), "--duration", "0s", "--out", place.reports, "--json"];
  const { code, stdout } = await faultline("conformance", ...common, ...args);
  const { targets, outcome } = JSON.parse(stdout) as ConformanceResult;
  const [etcd, kubernetes] = targets[0]?.verdicts ?? [];
  return { code, outcome, etcd, kubernetes };
}

test("a run passes, and finds a lost event or a key that was not deleted behind the differences", async () => {
  const { code, stdout, stderr } = await runObjects("none");
  equal(code, 0, stdout + stderr);
  match((await runObjects("lost-event")).stdout, /FAIL {2}Consistency violation: watch\n.*missed event/s);
  match((await runObjects("kept-key")).stdout, /FAIL {2}Consistency violation: linearizable/);
});

test("conformance finds the store safe under Kubernetes, and reports the differences from etcd", async () => {
  const { code, outcome, etcd, kubernetes } = await conformance("none", "--only", "kubernetes", "--skip", "slow");
  deepEqual([code, kubernetes?.failed], [0, []], JSON.stringify(outcome.reasons));
  deepEqual(
    kubernetes?.untested,
    selectRows({ only: ["kubernetes"] }).flatMap(({ id, slow }) => (slow ? id : [])),
  );
  const reported = ["range.key", "txn.delete", "watch.progress-request", "compact.no-silent-gap", "lease.grant"];
  deepEqual(
    reported.filter((id) => !etcd?.failed.includes(id)),
    [],
  );
});

test("under the profile etcd, conformance fails, and names a lost event before the other differences", async () => {
  const { code, outcome } = await conformance(
    "lost-event",
    "--only",
    "range.key,delivery.complete",
    "--profile",
    "etcd",
  );
  deepEqual([code, outcome.reasons.map(({ subject }) => subject)], [2, ["delivery.complete", "range.key"]]);
});

test("a row is harmless only as long as kube-apiserver reads nothing that is wrong", async (t) => {
  const [clientPort = 0] = await freePorts(t, 1);
  const server = new ServerProcess(t, { clientPort });
  server.start();
  await server.ready();
  // What is wrong: a field and its value as JSON, or else the watcher that got no response.
  const cases: readonly (readonly [LaxBug, string, RegExp])[] = [
    ["lost-event", "delivery.complete", /events\[\d\]\.(type|kv\.(key|mod_revision)) /],
    ["page-count", "range.limit", /^count 2$/],
    ["high-count", "range.prefix", /^count 3$/],
    ["kept-key", "txn.delete", /kvs 1$/],
    ["write-header", "txn.update", /response_put\.header\.revision /],
    ["wrong-previous", "watch.prev-kv", /prev_kv\.value "2"$/],
    ["always-created", "watch.key", /create_revision \d+$/],
    ["silent-refusal", "compact.no-silent-gap", /cancel_reason ""$/],
    ["progress-to-first", "watch.progress-request", /watcher 1/],
  ];
  for (const [bug, id, detail] of cases) {
    const front = await laxStore({ host: "127.0.0.1", port: 0 }, { host: "127.0.0.1", port: clientPort }, bug);
    const channel = channelTo(`http://127.0.0.1:${front.address.port}`, {});
    t.after(() => {
      channel.close();
      return front.close();
    });
    const store = new Store({
      channels: [channel],
      scope: new Scope(`/${bug}/`),
      isDisposable: true,
      timeoutMs: 30_000,
    });
    const context = { store, loadMs: 0, outage: null, signal: t.signal };
    const [observation] = (await runRows(selectRows({ only: [id] }), context)).values();
    deepEqual([bug, observation?.status, observation?.unread], [bug, "wrong", undefined], observation?.detail);
    match(wrongPartOf(observation), detail);
  }
});
