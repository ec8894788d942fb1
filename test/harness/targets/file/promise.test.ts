/** A target file's promise: how it is read, what faults then explain, and what counts as promising less. */
import { deepEqual, equal, match, throws } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { LeaderPoll } from "../../../../src/harness/cluster/leader-poll.ts";
import { consequenceOn } from "../../../../src/harness/faults/promised.ts";
import { isEtcdSince } from "../../../../src/harness/host/own-metrics.ts";
import { type Consequence, DELAY, FLOOR, OUTAGE } from "../../../../src/harness/model/consequence.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { type FileTarget, memberNames, roleOf } from "../../../../src/harness/model/plan.ts";
import { concessionsOf, mustKeepPromises } from "../../../../src/harness/plan/concessions.ts";
import { effectiveSettings } from "../../../../src/harness/plan/effective-settings.ts";
import { Availability } from "../../../../src/harness/policy/availability.ts";
import { TARGET_FILE } from "../../../../src/harness/targets/file/kind.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { between, kindOf, NO_LEADER, S } from "../../checks/liveness/scenario.ts";

const FOLDER = temporaryFolder();

const RAFT = 'ready: leader, command: [s, "{client}", "{peer}", "{peers}", --election-timeout=2000]';
const FRONT = 'command: [s, "{client}", "{link.helper}"]';

function targetOf(more: string, server = RAFT, helper = "count: 2"): FileTarget {
  const file = join(FOLDER, "store.yaml");
  const roles = `[{ name: helper, ${helper}, ready: tcp, command: [h, "{client}"] }, { name: server, ${server} }]`;
  writeFileSync(file, `name: store\nroles: ${roles}\n${more}`);
  return TARGET_FILE.parse(file) as FileTarget;
}

const promising = (mayLose: string, server?: string): FileTarget =>
  targetOf(`availability: { mayLose: { ${mayLose} } }`, server);

function restated(
  target: FileTarget,
  name: string,
  stated: Consequence,
  affected = stated.members ?? [],
): Consequence | undefined {
  const role = roleOf(target, name);
  const namePrefix = name === "server" ? "" : `${name}-`;
  const members = memberNames(role?.count ?? 3).map((member) => ({ name: namePrefix + member }));
  const roles = new Map(target.roles.map((each) => [each.name, null]));
  const cluster = { members, namePrefix, roles, builds: { initial: { role } } } as unknown as LaunchedCluster;
  return consequenceOn(cluster, stated, affected);
}

/** The result of liveness if n3 serves nothing until `until`, while these processes are away from 5 s to 35 s. */
function verdictOf(target: FileTarget, lost: readonly string[], until = 35): string {
  const events = lost.flatMap((member): RunEvent[] => {
    const consequence = restated(target, member.startsWith("helper") ? "helper" : "server", { members: [member] });
    return [
      {
        atNs: 5 * S,
        kind: "fault-injected",
        fault: member,
        members: [member],
        description: "",
        ...(consequence && { consequence }),
      },
      { atNs: 35 * S, kind: "fault-healed", fault: member },
    ];
  });
  const put = (second: number, member: string): string | false =>
    member === "n3" && between(5, until, NO_LEADER)(second);
  return kindOf({ events, put });
}

test("the store must serve while it has lost no more than it promises", () => {
  const cases: readonly (readonly [FileTarget, lost: readonly string[], expected: string])[] = [
    [targetOf(""), ["n1"], "pass"],
    [promising("server: minority"), ["n1"], "liveness"],
    [promising("server: minority"), ["n1", "n2"], "pass"],
    [promising("server: minority"), ["helper-n1"], "pass"],
    [promising("server: minority"), ["n1", "helper-n1"], "pass"],
    [promising("server: minority, helper: 1"), ["n1", "helper-n1"], "liveness"],
    [promising("helper: 1"), ["helper-n1", "helper-n2"], "pass"],
    [promising("helper: all"), ["helper-n1", "helper-n2"], "liveness"],
    [promising("helper: all"), ["n1"], "pass"],
    [promising("server: all-but-one", FRONT), ["n1", "n2"], "liveness"],
    [promising("server: 1", FRONT), ["n1", "n2"], "pass"],
    [promising("server: 1", FRONT), ["n3"], "pass"],
  ];
  for (const [index, [target, lost, expected]] of cases.entries())
    equal(verdictOf(target, lost), expected, `case ${index}`);
  equal(verdictOf(promising("server: all-but-one", FRONT), ["n1", "n2"], 14), "pass");
});

test("Raft's rules for partial faults apply only to a Raft group that depends on no other role", () => {
  const slow: Consequence = { ...DELAY, links: { effect: "delay", receivers: { n1: ["n2"] } } };
  for (const stated of [FLOOR, slow]) {
    equal(restated(promising("server: 1"), "server", stated), stated);
    equal(restated(promising("server: 2"), "server", stated), undefined);
    equal(restated(promising("server: 1", FRONT), "server", stated), undefined);
    equal(restated(promising("helper: all"), "helper", stated), undefined);
  }
  equal(restated(targetOf(""), "helper", { members: ["helper-n1", "helper-n2"] }), OUTAGE);
  const front = promising("server: 2, helper: 1", FRONT);
  deepEqual(restated(front, "server", { members: ["helper-n1"] }, ["n1", "n2"])?.members, ["n1", "n2"]);
  deepEqual(restated(front, "helper", { clients: ["helper-n1"] })?.members, ["helper-n1"]);
});

test("only a steady delay of the store's own clients is held to etcd's rules", () => {
  const target = promising("server: 1, helper: 1", FRONT);
  const links = { effect: "delay", receivers: { n1: ["clients"], clients: ["n1"] }, delayMs: 300 } as const;
  const consequence = { ...DELAY, links };
  equal(restated(target, "server", consequence), consequence);
  equal(restated(target, "helper", consequence), undefined);
  equal(restated(targetOf("", FRONT), "server", consequence), undefined);
  equal(restated(target, "server", { ...DELAY, links: { ...links, effect: "unreliable" } }), undefined);

  const leaderless = new Availability(memberNames(3), { deadlineMs: 1000, electionTimeoutMs: 1000, topologyRttMs: 0 });
  leaderless.advance({ atNs: 0, kind: "fault-injected", fault: "slow", members: ["n1"], description: "", consequence });
  deepEqual(leaderless.delayed, ["n1"]);
});

test("beside a known leader, the loss of another role's process is a failover, and that of a follower is not", () => {
  const target = promising("server: 1, helper: 1", FRONT);
  const state = new Availability(memberNames(3));
  state.advance({ atNs: 0, kind: "leader", member: "n1", term: 1 });
  for (const [role, member] of Object.entries({ server: "n2", helper: "helper-n1" })) {
    const consequence = restated(target, role, { members: [member] });
    state.advance({ atNs: 0, kind: "fault-injected", fault: role, members: [member], description: "", consequence });
  }
  deepEqual(state.lostWithoutLeader, ["helper-n1"]);
});

test("the recovery time overrides the file's own flag, but not the plan's", () => {
  const target = targetOf("availability: { recoveryTime: 30s }");
  equal(effectiveSettings({ target }).electionTimeoutMs, 3000);
  equal(effectiveSettings({ target, flags: { "election-timeout": 5000 } }).electionTimeoutMs, 5000);
});

test("a promise that cannot hold is an error", () => {
  equal(roleOf(promising('server: "1"'))?.mayLose, 1);
  throws(() => promising("sever: 1"), /store\.yaml:3:\d+.*no role sever \(helper, server\).*did you mean/);
  throws(() => promising("server: all"), /one of its processes must remain/);
  throws(() => promising("helper: 3"), /helper has only 2 processes/);
  throws(() => promising("server: most"), /minority/);
  throws(() => targetOf("availability: { recoveryTime: 9s, electionTimeout: 1s }"), /not both/);
  throws(() => targetOf("", `managed: true, ${FRONT}`), /store under test/);
  throws(() => targetOf("", `leader: [x], ${RAFT}`), /remove one of the two/);
  throws(() => targetOf("", `leader: [x, "{clint}"], ${FRONT}`), /unknown placeholder/);
  throws(() => targetOf("lacks: [put, txn]"), /needs range\.key, and either put or txn\.update/);
});

test("whatever excuses more in the new file is a concession, and the reverse is none", () => {
  const cases: readonly (readonly [old: FileTarget, changed: FileTarget, lost: RegExp])[] = [
    [targetOf("lacks: [auth]"), targetOf("lacks: [auth, lock]"), /^support for lock$/],
    [targetOf(""), targetOf("deviations: [revision-gaps]"), /^rule against revision-gaps$/],
    [targetOf("lacks: [auth]"), targetOf("profile: kubernetes"), /^profile etcd$/],
    [promising("server: minority"), promising("server: 1"), /^promise that server may lose minority$/],
    [promising("helper: 1"), targetOf(""), /helper may lose 1$/],
    [targetOf(""), targetOf("availability: { recoveryTime: 21s }"), /^recovery time of 20 s$/],
    [targetOf(""), targetOf("", RAFT, "managed: true"), /^faults on helper$/],
  ];
  for (const [old, changed, lost] of cases) {
    match(concessionsOf(old, changed).join(), lost);
    deepEqual(concessionsOf(changed, old), []);
    deepEqual(concessionsOf(changed, changed), []);
  }
  deepEqual(concessionsOf({ kind: "ts" }, targetOf("")), []);
  deepEqual(concessionsOf({ kind: "ts" }, promising("server: 0", FRONT)), ["promise that members may lose minority"]);
});

test("only the user's own files with one name are held to each other's promises", () => {
  equal(mustKeepPromises(promising("helper: 1"), targetOf("")), true);
  const own = { ...targetOf(""), name: "kine" };
  const shipped = ["kine", "workloads/targets/kine.yaml"].map((text) => TARGET_FILE.parse(text));
  for (const other of [{ kind: "ts" }, targetOf(""), ...shipped])
    deepEqual([mustKeepPromises(other, own), mustKeepPromises(own, other)], [false, false]);
});

test("a concession hides only the failures that it can excuse or avoid", () => {
  const failures = {
    stale: { kind: "violation", check: "linearizable" },
    cached: { kind: "violation", check: "serializable" },
    outage: { kind: "liveness", cause: "unavailable", stuck: "put" },
    crash: { kind: "crash", site: null },
    logged: { kind: "crash", site: "BUG", isLogged: true },
  };
  const hidden = (old: string, changed: string) =>
    Object.keys(failures).filter((name) => concessionsOf(targetOf(old), targetOf(changed), failures[name]).length > 0);
  deepEqual(hidden("", "deviations: [revision-gaps]"), ["stale", "cached"]);
  deepEqual(hidden("", "deviations: [cached-serializable-reads]"), ["cached"]);
  deepEqual(hidden("availability: { mayLose: { helper: 1 } }", ""), ["outage"]);
  deepEqual(hidden("", "availability: { recoveryTime: 21s }"), ["stale", "cached", "outage"]);
  deepEqual(hidden("failOnLog: [BUG]", ""), ["logged"]);
  deepEqual(hidden("", "lacks: [lock]"), Object.keys(failures));
});

test("a longer election timeout may hide an outage, even if no file states a promise", () => {
  const [old, changed] = [targetOf(""), targetOf("", RAFT.replace("2000", "5000"))];
  deepEqual(concessionsOf(old, changed, { kind: "liveness", cause: "unavailable" }), ["recovery time of 20 s"]);
  deepEqual(concessionsOf(old, changed, { kind: "violation", check: "lease" }), []);
  deepEqual(concessionsOf(old, changed), []);
});

test("a helper role keeps its promise under a new name, and loses it only with the role", () => {
  const renamed = (target: FileTarget): FileTarget => ({
    ...target,
    roles: target.roles.map((role) => (role.name === "helper" ? { ...role, name: "db" } : role)),
  });
  const old = promising("helper: 1");
  deepEqual(concessionsOf(old, renamed(old)), []);
  deepEqual(concessionsOf(old, renamed(promising("helper: 0"))), ["promise that helper may lose 1"]);
  deepEqual(concessionsOf(targetOf(""), renamed(targetOf("", RAFT, "managed: true"))), ["faults on helper"]);
  deepEqual(concessionsOf(old, { ...old, roles: old.roles.slice(1) }), []);
  const split = { ...old, roles: [...renamed(old).roles.slice(0, 1), ...renamed(promising("helper: 0")).roles] };
  deepEqual(concessionsOf(old, split), ["promise that helper may lose 1"]);
});

test("the newest claim to lead counts, also after a paused leader has resumed", async () => {
  const polls: readonly (readonly [n1: boolean | null, n2: boolean, expected: string])[] = [
    [true, false, "n1 1"],
    [null, false, "none"],
    [null, true, "n2 2"],
    [true, true, "n2 2"],
    [false, true, "n2 2"],
    [true, true, "n1 3"],
  ];
  let claims = new Map<string, boolean | null>();
  const poll = new LeaderPoll(async () => claims, 0);
  for (const [n1, n2, expected] of polls) {
    claims = new Map(Object.entries({ n1, n2 }));
    const leader = await poll.leader();
    equal(leader === null ? "none" : `${leader.member} ${leader.term}`, expected);
  }
});

test("only Go etcd of a version that has a call, or etcd-ts, must implement it", () => {
  const version = (text: string): string => `etcd_server_version{server_version="${text}"} 1\n`;
  const go = 'etcd_server_go_version{server_go_version="go1"} 1\n';
  const stores = [version("3.5.0") + go, "etcd_ts_client_queue_bytes 0", version("3.4.23") + go, version("3.5.0"), ""];
  deepEqual(
    stores.map((metrics) => isEtcdSince(metrics, 5)),
    [true, true, false, false, false],
  );
});
