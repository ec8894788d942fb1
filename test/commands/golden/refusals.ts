/** Command lines that are refused before anything starts. refusals.txt has the error of each. */

import assert from "node:assert/strict";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { SMALL_PLAN, Workspace } from "../../support/faultline.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { CA, CLIENT } from "../../support/tls.ts";

/** No error may repeat it. */
const SECRET = "Example123";
const NEAR = "endpoints=127.0.0.1:1";
/** 127.0.0.1, in a form that counts as another machine. */
const FAR = "endpoints=[::ffff:7f00:1]:1";
const CONFIRMED = `--target ${FAR} --yes`;
const TLS = "--cacert DIR/ca.pem --cert DIR/client.pem --key DIR/client-key.pem";
const OUT = "--out DIR/reports";
/** If an invalid option were accepted, this missing build would end the command before a comparison of many minutes. */
const MISSING = "ts=/no/such/build";

const CALM = {
  name: "calm",
  phases: [{ name: "steady", open: { ratePerSecond: 60 }, duration: "2s", mix: { put: 1 } }],
};
const COMPACTING = { plan: "calm.yaml", set: { faults: [{ compact: { keep: 1 }, phase: "steady", at: "1s" }] } };

const suite = (settings: object): object => ({
  name: "mine",
  budget: "10m",
  mustFail: null,
  plans: ["calm.yaml"],
  ...settings,
});

/** The files in DIR, besides small.yaml. */
const FILES: Readonly<Record<string, string | object>> = {
  "late.yaml": SMALL_PLAN.replace("duration: 2500ms", "duration: 9s"),
  "calm.yaml": CALM,
  "logs.yaml": { ...CALM, failOnLog: ["^BUG: "] },
  "lab.yaml": { name: "lab", disposable: true, members: [{ endpoint: "127.0.0.1:1" }] },
  "garbage.jsonl": '{"type":"history"',
  "killed/plan.json": "{}",
  "site/index.html": "<h1>My site</h1>\n",
  "limits.txt": "- put.steady.p99 < 50ms\n",
  "ca.pem": CA,
  "client.pem": CLIENT.cert,
  "client-key.pem": CLIENT.key,
  "suite.yaml": suite({}),
  "own-target.yaml": suite({ targets: [NEAR] }),
  "own-previous.yaml": suite({ conformance: true, against: NEAR }),
  "self-check.yaml": suite({ mustFail: { plan: "calm.yaml", target: FAR } }),
  "set-target.yaml": suite({ plans: [{ plan: "calm.yaml", set: { target: NEAR } }] }),
  "compacting.yaml": suite({ plans: [COMPACTING] }),
  "search.yaml": suite({ search: ["quickstart"] }),
  "hunts.yaml": suite({ hunts: [{ budget: "1m" }] }),
  "upgrades.yaml": suite({ against: "ts", upgrades: ["upgrade"] }),
  "compare.yaml": suite({ against: "ts", compare: [{ plan: "paired", budget: "5m" }] }),
  "image.yaml": { ...CALM, runtime: "docker", target: "etcd@image:example/etcd:v1" },
};

const COMMAND_LINES: readonly string[] = [
  // Unknown commands and options.
  "rum",
  "run short --sed 7",
  `compare --user=root:${SECRET}`,
  `run --usr=root:${SECRET}`,
  `run '--user root:${SECRET}'`,
  `run -uroot:${SECRET}`,
  `run -user=root:${SECRET}`,
  "run short --docker",
  `run --docker=${SECRET}`,
  `run --yes=${SECRET}`,
  `--password=${SECRET} run`,
  `bench --password=${SECRET}`,
  `bench disk --password ${SECRET}`,
  "shrink short --promise watch",
  "fixed short --old ts --new ts --was 1/2",
  "schema verdict",

  // Values of options.
  "run short --seed many",
  "run short --target etcd@3",
  "run short --rate 0",
  "run short --duration 90",
  "run short --duration 1ms",
  "run short --members 8",
  "run short --repeat 1.5",
  "run short --repeat 2 --bencher DIR/bencher.json",
  `run short --target etcd@image:example/etcd:v1 ${OUT}`,
  "up --target mutant:skipsync",
  "up --target zookeeper",
  `up --target ${NEAR}`,
  "up --members 0",
  "up --members three",
  "up --loop",
  "up --junit DIR/junit.xml",
  "up --plan steady",
  "bench read-modes --delays 5ms",
  `bench read-modes --targets ts,${NEAR}`,
  "bench read-modes --members 1.5",
  "bench read-modes --target ts --delays 0.3 --budget 1s",
  "bench read-modes a.yaml --plan b.yaml",
  "bench read-modes --budget 25h",
  "bench read-modes --budget 10s",
  "suite nightly --budget 9s",
  `suite DIR/upgrades.yaml --against etcd@image:example/etcd:v1 ${OUT}`,
  "hunt --budget 3",
  "hunt --budget 200h",
  "hunt --plans 0",
  "hunt --seed ''",
  "shrink short --runs 1.5",
  "shrink short --target mutant:skipsync",
  "shrink short --check wach",
  `fixed short --old ts --new ${NEAR}`,
  "fixed short --old ts",
  "compare ts",
  "compare ts tss",
  "compare ts endpoints=127.0.0.1",
  `compare ${MISSING} ts --duration 5m`,
  `compare ${MISSING} ts --label 'two\nlines'`,
  `compare ${MISSING} ts --budget 3m`,
  `compare ${MISSING} ts --limit 'put.stedy.p99 +10%'`,
  `compare ${MISSING} ts --limit 'put.steady.p99 +1%' --limit 'put.steady.p99 +2%'`,
  `compare ${MISSING} ts --plan costs --duration 5s`,
  "compare --calibrate --limit 'put.steady.p50 +10%'",
  "sim",
  "sim --seed 1 --seeds 2",
  "sim --seeds 2 --trace",
  "sim --seed 1 --shard 1/2",
  "sim --seeds 2 --shard 3/2",
  "sim --seed 1 --schedule faults=x",
  "sim --seed 1 --schedule faults=0,9999",
  "sim --seeds 2 --base 9007199254740991",
  "sim --seed 1 --mutant kind",
  "sim --seeds 2 --target etcd",
  "sim --seeds 2 --target ts@image:etcd-ts:1",
  "sim --seeds 2 --target ts=DIR --runtime kubernetes",

  // Plans and other inputs.
  "run DIR/late.yaml",
  "run costs",
  `run DIR/image.yaml ${OUT}`,
  "validate relist-storm --set clients.watchersPerMember=0 --set 'checks=[lists]'",
  "validate relist-storm --set phases.0.measured=true",
  "validate relist-storm --set kubernetes.listDeadline=6m",
  "validate relist-storm --set kubernetes.paceLists=true",
  "validate relist-storm --set faults.0.name=relist",
  "validate power --runtime docker",
  "check nowhere",
  "check DIR/garbage.jsonl",
  "check DIR/site",
  "report DIR/killed",
  "pack DIR/killed",
  "inspect DIR/site",
  "inspect DIR/absent",
  `merge DIR/site ${OUT}`,

  // Outputs that would destroy a file.
  "run DIR/small.yaml --out DIR/small.yaml",
  "run short --junit DIR/small.yaml",
  "run short --thresholds DIR/limits.txt --markdown DIR/limits.txt",
  "suite DIR/suite.yaml --out DIR/site",

  // Options that ask for a test which the command would not make.
  `conformance --power-loss --skip slow --list ${OUT}`,
  `conformance --client-tls mutual --target ${NEAR} ${OUT}`,
  `bench http --client-tls true --target ${NEAR} ${OUT}`,
  `run steady --vary flags.snapshot-count=10,1000 --repeat 1 --target ${NEAR} ${OUT}`,
  `bench capacity --vary env.GOGC=50,200 --target ${NEAR} ${OUT}`,
  `run DIR/logs.yaml --target ${NEAR} ${OUT}`,
  `bench capacity DIR/calm.yaml --max-rate 50 --set 'leases={count: 500, ttl: 5s, keepAliveEvery: 1s}' --target ${NEAR} ${OUT}`,

  // A suite's access to a running cluster.
  `suite DIR/suite.yaml --yes ${OUT}`,
  `suite DIR/own-target.yaml ${TLS} ${OUT}`,
  `suite DIR/suite.yaml --target ts --user team:${SECRET} ${OUT}`,
  `suite DIR/suite.yaml ${CONFIRMED} --target ${NEAR} ${OUT}`,
  `suite DIR/own-previous.yaml ${CONFIRMED} ${OUT}`,
  `suite DIR/suite.yaml ${CONFIRMED} --runtime kubernetes ${OUT}`,
  `suite DIR/suite.yaml ${CONFIRMED} --runtime docker ${OUT}`,
  `suite DIR/suite.yaml --target DIR/lab.yaml --disposable lab ${OUT}`,
  `suite DIR/suite.yaml --target ${FAR} ${OUT}`,
  `suite DIR/suite.yaml --target ${NEAR} --user team ${OUT}`,
  `suite DIR/suite.yaml --target endpoints=http://127.0.0.1:1 ${TLS} ${OUT}`,
  `suite DIR/self-check.yaml ${CONFIRMED} ${OUT}`,
  `suite DIR/set-target.yaml ${CONFIRMED} ${OUT}`,
  `suite DIR/compacting.yaml ${CONFIRMED} ${OUT}`,
  `suite DIR/search.yaml ${CONFIRMED} ${OUT}`,
  `suite DIR/compacting.yaml --target DIR/lab.yaml --yes ${OUT}`,
  `suite DIR/hunts.yaml ${CONFIRMED} ${OUT}`,
  `suite DIR/upgrades.yaml ${CONFIRMED} ${OUT}`,
  `suite DIR/compare.yaml ${CONFIRMED} ${OUT}`,
  `run DIR/small.yaml --target ${NEAR} ${OUT}`,
  `run DIR/calm.yaml --target endpoints=http://127.0.0.1:1 --insecure-skip-tls-verify ${OUT}`,
];

/** Throws unless each ends with exit code 64 and one line, so that renewing the file accepts only new words. */
export async function refusals(): Promise<readonly string[]> {
  const place = new Workspace();
  try {
    for (const [name, content] of Object.entries(FILES)) {
      mkdirSync(dirname(join(place.folder, name)), { recursive: true });
      writeFileSync(join(place.folder, name), typeof content === "string" ? content : JSON.stringify(content));
    }
    const parts: string[] = [];
    for (const line of COMMAND_LINES) {
      const args = line.match(/'[^']*'|\S+/g).map((word) => word.replaceAll("'", "").replace(/^DIR/, place.folder));
      const { code, stdout, stderr } = await faultlineInProcess(...args);
      const facts = [
        code,
        stdout,
        stderr.trimEnd().split("\n").length,
        stderr.includes(SECRET),
        existsSync(place.reports),
      ];
      assert.deepEqual(facts, [64, "", 1, false, false], `faultline ${line}\n${stderr}`);
      parts.push(`=== faultline ${line}\n${stderr.replaceAll(place.folder, "DIR")}`);
    }
    return parts;
  } finally {
    place.remove();
  }
}
