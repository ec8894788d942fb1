/** What counts as a secret, the forms in which one is replaced, and what stays readable. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { shellLine } from "../../../src/base/shell-word.ts";
import { siteOf } from "../../../src/harness/model/failure.ts";
import { secretsInSetting } from "../../../src/harness/plan/secrets.ts";
import { REDACTED, secretsIn } from "../../../src/harness/secrets/find.ts";
import { Redactor } from "../../../src/harness/secrets/redactor.ts";

function redactorOf(settings: unknown): Redactor {
  const redactor = new Redactor();
  for (const secret of secretsIn(settings)) redactor.add(secret);
  return redactor;
}

test("a value of any length or shape is replaced beside a name that says it is secret", () => {
  const names = [
    "password",
    "PGPASSWORD",
    "DB_PASS",
    "authToken",
    "client-secret",
    "CREDENTIALS",
    "api.key",
    "APIKEY",
    "x-api-key",
    "SECRET_KEY_BASE",
  ];
  const places = [
    (name: string, value: string) => ({ env: { [name]: value } }),
    (name: string, value: string) => ({ flags: { [name]: value } }),
    (name: string, value: string) => ({ command: ["app", `--${name}=${value}`] }),
    (name: string, value: string) => ({ command: ["app", `--${name}`, value] }),
    (name: string, value: string) => ({ command: ["sh", "-c", `app --${name} '${value}' --fast`] }),
    (_: string, value: string) => ({ command: ["etcdctl", "--user", `root:${value}`] }),
  ];
  for (const name of names)
    for (const place of places)
      for (const value of ["7", "zq", "hunter2", "two words", 'a"b\\c&<d>', "YWJj==", "pässwört", "abc(123"])
        assert.deepEqual(redactorOf(place(name, value)).data(place(name, value)), place(name, REDACTED));
});

test("ordinary settings and fencing tokens stay readable", () => {
  const settings = {
    flags: { "auth-token": "simple", "auth-token-ttl": 300, "initial-cluster-token": "cluster-1" },
    env: {
      MAX_TOKENS: "4096",
      TOKENIZER: "words",
      PASSWORD: "{password}",
      PWD: "/srv",
      URL: "http://{user}:{password}@h",
    },
    command: ["app", "--password-file", "pw.txt", "--use-token", "--fast", "--user", "1000:1000", "--key=locks/a"],
    prepare: ["sh", "-c", 'app --token "$TOKEN" http://a:2379,me@example.com'],
    verify: ["node", "-e", 'const token = await lock(); console.log("token=" + token, "held")'],
    leads: { from: "leading token=(?<fence>\\d+)", token: "fence" },
  };
  assert.deepEqual([...secretsIn(settings), ...secretsInSetting("apps.a.leads.token=fence")], []);
  const data = { settings, text: "leading token=12345 TOKEN=12345" };
  assert.deepEqual(new Redactor().data(data), data);
});

test("a secret is replaced where it is escaped, encoded or cut off", () => {
  const password = "Zq8'x\"Lm/4&vTr9Kw2b";
  const redactor = redactorOf({ password, token: "first line\nsecond line", secret: "Kw2b-overlapping" });
  const padding = " ".repeat(200);
  const cases: readonly (readonly [string, string])[] = [
    [JSON.stringify(password), `"${REDACTED}"`],
    [shellLine("app", [password]), `app '${REDACTED}'`],
    [encodeURIComponent(password), REDACTED],
    [Buffer.from(password).toString("base64"), `${REDACTED}==`],
    [`${password.slice(0, 9)}…`, `${REDACTED}…`],
    [padding + password.slice(0, 9), padding + REDACTED],
    [password.slice(5) + padding, REDACTED + padding],
    [`${password}-overlapping`, REDACTED],
    ["got second line", `got ${REDACTED}`],
  ];
  for (const [text, expected] of cases) assert.equal(redactor.text(text), expected);
});

test("a URL's password, a private key and an assignment are replaced even if they are unknown", () => {
  const key = ["-----BEGIN EC PRIVATE", "KEY-----\nabc\n-----END EC PRIVATE", "KEY-----"].join(" ");
  const text = `redis://:p@s,s@host/0 ${key} DB_PASSWORD=abc --api-key=def end`;
  const expected = "redis://:#@host/0 # DB_PASSWORD=# --api-key=# end".replaceAll("#", REDACTED);
  assert.equal(new Redactor().text(text), expected);
});

test("a password that is a common word changes no outcome, path or number", () => {
  const redactor = redactorOf({ password: "pass", token: "violation", secret: "1234", apiKey: "etcd" });
  const result = {
    kind: "pass",
    reasons: [{ kind: "violation" }],
    report: "a/pass/b.html",
    target: "etcd=./bin/etcd",
    count: 1234,
    summary: "passed in 0.1234 s",
  };
  assert.deepEqual(redactor.data(result), result);
  assert.deepEqual(redactor.data({ text: "pass", summary: "sent 1234." }), {
    text: REDACTED,
    summary: `sent ${REDACTED}.`,
  });
});

test("the credentials of an Authorization header are secrets, and code or prose about one is not", () => {
  const redactor = redactorOf({
    command: ["curl", "-H", "Authorization: Bearer first.made-up"],
    env: { HEADER: "Bearer second-made-up" },
  });
  assert.equal(
    redactor.text("first.made-up second-made-up { authorization: 'Basic bWFkZTp1cA==' }"),
    "# # { authorization: 'Basic #' }".replaceAll("#", REDACTED),
  );
  const ordinary = [
    "Authorization: Bearer $API_TOKEN",
    'authorization: "Bearer " + value',
    "Bearer authentication failed",
  ];
  assert.deepEqual(redactorOf(ordinary).data(ordinary), ordinary);
});

test("a record keeps the names that it is found by, but a quote or a plugin's target does not", () => {
  const redactor = redactorOf({ password: "orders2024" });
  const names = { plan: "orders2024", target: "etcd=./orders2024/etcd", folder: "20261227-orders2024-7" };
  assert.deepEqual(redactor.data(names), names);
  assert.deepEqual(redactor.data({ target: "mine=orders2024", env: { plan: "orders2024" } }), {
    target: `mine=${REDACTED}`,
    env: { plan: REDACTED },
  });
});

test("a secret is replaced in the site of a crash, where its numbers and paths are masked", () => {
  const redactor = redactorOf({ password: "correct-horse-42", token: "battery/staple", secret: "0123456789abcdef" });
  const site = siteOf("user 7 sent correct-horse-42 and battery/staple");
  assert.equal(redactor.text(site), `user N sent ${REDACTED} and ${REDACTED}`);
});

test("the password of curl's -u is replaced in every spelling, and other programs' -u stays", () => {
  const commands = (password: string): readonly (readonly string[])[] => [
    ...["-u", "-U", "-fsSu", "--proxy-user"].map((option) => ["env", "/bin/curl", option, `admin:${password}`]),
    ["curl", `-uadmin:${password}`],
    ["curl", "--oauth2-bearer", password],
    ...[
      `-u admin:${password} localhost`,
      `-suadmin:${password}; true`,
      `-H 'A: b;c' \\\n  -u  "admin:${password}"`,
      `-u 'admin:${password}'`,
      `-u "$NAME":'${password}'`,
      `--user admin:"${password}"`,
    ].map((rest) => ["sh", "-c", `curl ${rest}`]),
  ];
  for (const password of ["markerPass123", "x:y"])
    for (const [i, command] of commands(password).entries()) {
      assert.ok([...secretsIn({ command })].includes(password), command.join(" "));
      assert.deepEqual(redactorOf({ command }).data({ command }), { command: commands(REDACTED)[i] });
    }
  for (const command of [
    ["docker", "run", "-u", "app:staff", "curl"],
    ["curl", "-u", "admin", "localhost:80"],
    ["sh", "-c", "curl -u admin localhost:80 && date -u +%H:%M"],
    ["sh", "-c", 'curl -u "admin:$PASSWORD" --user-agent a:b'],
  ])
    assert.deepEqual([...secretsIn({ command })], []);
});

test("a user's name at the end of a long command is not taken for the beginning of the password", () => {
  const redactor = redactorOf({ password: "teamadmin123" });
  const command = `faultline run ${"long/".repeat(40)}plan.yaml --set keys.prefix=team/ --user`;
  for (const name of ["team", "teamadmin", "our-team"]) assert.deepEqual(redactor.quotedIn(`${command} ${name}`), []);
  assert.deepEqual(redactor.quotedIn(`${command} team:teamad`), ["teamad"]);
  assert.deepEqual(redactor.quotedIn(`${command} teamadmin123`), ["teamadmin123"]);
});

test("a secret is replaced in a text whose white space was collapsed", () => {
  for (const secret of ["Zebra  Quokka", "Zebra\tQuokka"])
    assert.equal(redactorOf({ env: { MY_TOKEN: secret } }).text("panic: Zebra Quokka"), `panic: ${REDACTED}`);
});
