/** Tests the format of target files: what is accepted, and the one line that each error gets. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { parseTargetFile, rolesOf, uses } from "../../../../src/harness/targets/file/parse.ts";
import { expand } from "../../../../src/harness/targets/file/placeholders.ts";
import { SHIPPED_TARGETS } from "../../../../src/harness/targets/file/shipped.ts";

const withRoles = (...roles: readonly string[]): string =>
  `name: store\nroles:\n${roles.map((role) => `  - { ${role} }\n`).join("")}`;

test("the shipped target files are the listed ones, valid, and at most 30 lines long", () => {
  assert.deepEqual(readdirSync("workloads/targets").sort(), SHIPPED_TARGETS.map((name) => `${name}.yaml`).sort());
  for (const name of SHIPPED_TARGETS) {
    const text = readFileSync(`workloads/targets/${name}.yaml`, "utf8");
    assert.equal(parseTargetFile(text, name).name, name);
    assert.ok(text.trimEnd().split("\n").length <= 30, name);
  }
});

test("the arguments for TLS get their folder and their links, but do not move the metrics", () => {
  const text = withRoles(
    'name: db, command: [db, "{client}"]',
    'name: a, command: [a, "{client}"], argumentsFor: { tls: ["{dir}/tls.conf", "{link.db}", "{metrics}"] }',
  );
  const [, role] = parseTargetFile(text, "store").roles;
  const used = ["dir", "link.db", "metrics"].filter((name) => uses(role, name));
  assert.deepEqual(used, ["dir", "link.db"]);
});

test("a role's links, peers and leader follow from its placeholders and its readiness", () => {
  const text = withRoles(
    'name: db, command: [db, -p, "{client.port}", 5], ready: tcp',
    'name: raft, count: 3, command: [raft, "{client}", "{peer}", "{peers}"], environment: { DB: "{link.db}" }, ready: leader',
    'name: front, command: [front, "{client}", "{link.raft}"], ready: tcp',
  );
  const description = parseTargetFile(text, "t.yaml");
  assert.equal(description.roles[0]?.command.at(-1), "5");
  assert.deepEqual(rolesOf(description), [
    { name: "db", count: 1, hasApi: false, hasLeader: false, hasPeers: false, links: [] },
    { name: "raft", count: 3, hasApi: true, hasLeader: true, hasPeers: true, links: ["db"] },
    { name: "front", count: null, hasApi: true, hasLeader: false, hasPeers: false, links: ["raft"] },
  ]);
});

test("each error is one line with its place and its cause", () => {
  const db = 'name: db, count: 2, command: [db, "{client}"]';
  const cases: readonly (readonly [readonly string[], string])[] = [
    [["name: a, command: a --listen x"], "3:16 roles.0.command: no shell splits this text; write a list"],
    [["name: a, command: [a, {client}]"], '3:29 roles.0.command.1: put the placeholder in quotes: "{client}"'],
    [['name: a, command: [a, "{clinet}"]'], "unknown placeholder {clinet}; did you mean client?"],
    [['name: a, command: [a, "{client}", "{xyzzy}"]'], "for the text itself, write {{xyzzy}}"],
    [['name: a, command: [a, "{client}", "{link.db}"]', db], "{link.db} names no role that is listed before this one"],
    [[db, 'name: a, command: [a, "{client}", "{link.db.port}"]'], "needs a role with one process; use {link.db}"],
    [['name: a, command: ["kine@{version}", "{client}"]'], "{version} requires the key `version`"],
    [['name: a, command: ["{data}/a", "{client}"]'], "may use {dir} and {version}, but not {data}"],
    [["name: a, command: [a]"], "must tell the program where to listen"],
    [['name: a, command: [a, "{client}", "{peers}"]'], "must listen for them on {peer}"],
    [[`${db}, argumentsFor: { tls: ["{tls.crt}"] }`], "unknown placeholder {tls.crt}; did you mean tls.cert?"],
    [[`${db}, argumentsFor: { mutualTls: [] }`], "adds to the arguments for `tls`, which are missing"],
    [[`${db}, argumentsFor: { tls: [] }`, 'name: a, command: [a, "{client}"]'], "tls: belongs in the last role"],
    [[`${db}, peerDialing: socks5`], "roles.0.peerDialing: requires {peers}"],
    [
      [`${db}, ready: tcp, health: /health`, 'name: a, command: [a, "{client}"]'],
      "roles.0.health: is compared with a linearizable",
    ],
    [[db, db], 'roles.1.name: duplicate role name "db"'],
    [[`${db}, ready: rang`], "did you mean range?"],
    [[`${db}, startTimeout: [1]`], "roles.0.startTimeout: expected a duration such as 5s, got [1]"],
    [[`${db}, env: {}`], "roles.0.env: unknown setting; did you mean environment?"],
    [['name: a, count: 8, command: [a, "{client}"]'], "roles.0.count: must be at most 7"],
  ];
  for (const [roles, expected] of cases)
    assert.throws(
      () => parseTargetFile(withRoles(...roles), "t.yaml"),
      ({ name, message }: Error) => {
        assert.ok(name === "PlanError" && message.includes(expected), `${message} lacks ${expected}`);
        return /^t\.yaml:\d+:\d+ [^\n]+$/.test(message);
      },
    );
});

test("a running cluster's file has valid endpoints, and a command to reverse each disruption", () => {
  const one = 'members: [{ endpoint: "a:1" }]';
  const cases: readonly (readonly [string, RegExp])[] = [
    ["", /roles: required \(a list of roles\), or `members`/],
    [`${one}\nroles: [{ name: a, command: [a] }]`, /`roles` or `members`, not both$/],
    ['disposable: true\nroles: [{ name: a, command: [a, "{client}"] }]', /disposable: applies only to a running/],
    ['members: [{ endpoint: "a:1" }, { endpoint: "http://A:1" }]', /members.1.endpoint: http:..a:1 is listed twice$/],
    ['members: [{ endpoint: "a:1" }, { endpoint: "https://b" }]', /all http or all https$/],
    ['members: [{ endpoint: "a:1", host: "-oProxyCommand=x" }]', /must be a host's name or address$/],
    [`${one}\ncommands: { isolate: [a] }`, /commands.isolate: requires a `rejoin` command/],
    [`${one}\ncommands: { start: [a, "{data}"] }`, /unknown placeholder \{data\}/],
  ];
  for (const [text, expected] of cases) assert.throws(() => parseTargetFile(`name: a\n${text}`, "t.yaml"), expected);
});

test("a value stays text: it is not expanded again, and braces that are no placeholder are kept", () => {
  const values = new Map([
    ["data", "/$&/{name}"],
    ["name", "n1"],
  ]);
  assert.equal(expand('{data} {{name}} {"a":{"b":1}} {name}', values), '/$&/{name} {name} {"a":{"b":1}} n1');
});
