/**
 * Runs Go etcd on three hosts in network namespaces, and faultline on a fourth. A target file's commands stand in for
 * ssh and systemctl. Needs Linux, root, `iptables`, and `etcd` on the PATH.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "../../support/etcd-server.ts";
import { FAULTLINE } from "../../support/faultline.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { type Host, makeHosts } from "../kubeadm/hosts.ts";
import { assertAllTookEffect, planWith } from "./runs.ts";

const folder = temporaryFolder();
const pidFile = (index: number): string => join(folder, `${index}.pid`);
// Registered first, so that the members are gone before their folder and their hosts.
process.once("exit", () => {
  for (const file of [1, 2, 3].map(pidFile).filter(existsSync))
    process.kill(Number(readFileSync(file, "utf8")), "SIGKILL");
});
const hosts = makeHosts(4);
const [servers, operator] = [hosts.slice(0, 3), hosts[3] as Host];
const peers = servers.map(({ address }, i) => `m${i + 1}=http://${address}:2380`).join(",");

writeFileSync(
  join(folder, "service"),
  `#!/bin/sh
# service ACTION INDEX: a minimal service manager.
set -e
cd "$(dirname "$0")"
address=10.77.0.$2
case $1 in
  start)
    etcd --name "m$2" --data-dir "data$2" --initial-cluster ${peers} \\
      --listen-peer-urls "http://$address:2380" --initial-advertise-peer-urls "http://$address:2380" \\
      --listen-client-urls "http://$address:2379" --advertise-client-urls "http://$address:2379" >>"$2.log" 2>&1 &
    echo $! >"$2.pid" ;;
  STOP | CONT) kill -s "$1" "$(cat "$2.pid")" ;;
  *)
    pid=$(cat "$2.pid")
    kill -s "$1" "$pid"
    while grep -qs '^State:.[^Z]' "/proc/$pid/status"; do sleep 0.05; done
    rm "$2.pid" ;;
esac
`,
  { mode: 0o755 },
);

for (const { address, namespace } of servers) writeFileSync(join(folder, `${address}.host`), namespace);
writeFileSync(
  join(folder, "on"),
  '#!/bin/sh\n# on HOST COMMAND...: like ssh.\nhost=$1\nshift\nexec ip netns exec "$(cat "$(dirname "$0")/$host.host")" "$@"\n',
  { mode: 0o755 },
);

const onHost = (...command: readonly string[]): readonly string[] => ["./on", "{host}", ...command];
const service = (action: string): readonly string[] => onHost("{dir}/service", action, "{index}");
const firewall = (change: string): readonly string[] =>
  onHost("iptables", change, "INPUT", "-s", "{others}", "-j", "DROP");
const target = join(folder, "lab.json");
writeFileSync(
  target,
  JSON.stringify({
    name: "lab",
    disposable: true,
    members: servers.map(({ address }) => ({ endpoint: `${address}:2379` })),
    commands: {
      kill: service("KILL"),
      stop: service("TERM"),
      start: service("start"),
      pause: service("STOP"),
      resume: service("CONT"),
      isolate: firewall("-I"),
      rejoin: firewall("-D"),
    },
  }),
);

for (const [i, host] of servers.entries()) await host.run([join(folder, "service"), "start", String(i + 1)]);
for (const { address } of servers)
  await eventually(async () => (await operator.statusOf(`http://${address}:2379/health`)) === 200, `${address} is up`);

const faults = [
  { kill: { member: "leader" } },
  { partition: { isolate: "leader" } },
  { pause: { member: "follower" } },
  { stop: { member: "n1" } },
  { compact: { keep: 10 } },
];
const [plan, reports] = [join(folder, "plan.json"), join(folder, "reports")];
writeFileSync(plan, planWith(faults, 4, 4, {}));
const run = (...args: readonly string[]): Promise<string> =>
  operator.run([process.execPath, FAULTLINE, "run", plan, "--target", target, "--out", reports, ...args]);

await assert.rejects(run("--yes", "--trust"), { code: 64, stderr: /--disposable lab$/m });
assert.ok(!existsSync(reports));
console.log(await run("--disposable", "lab"));
assertAllTookEffect(reports, faults.length);
for (const host of servers) assert.doesNotMatch(await host.run(["iptables", "-S", "INPUT"]), /DROP/);
console.log(`${faults.length} faults took effect on three hosts, and the run passed`);
