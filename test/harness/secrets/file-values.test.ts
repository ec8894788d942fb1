/**
 * The values of an application's files, in the formats that programs read and in the forms that they print.
 *
 * Needs its own process, because what it withholds stays withheld.
 */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { inspect } from "node:util";
import type { App } from "../../../src/harness/apps/model/app.ts";
import type { AppRecord } from "../../../src/harness/apps/model/checks.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { FileValues } from "../../../src/harness/secrets/file-values.ts";
import { whyPrivate } from "../../../src/harness/secrets/files.ts";
import type { Setting } from "../../../src/harness/secrets/formats.ts";
import {
  fileWithholder,
  publicSettingsAdvice,
  redact,
  redactInput,
  redactOutput,
  withholdPrintedIn,
  withholdStoredValues,
  withoutStoredValues,
} from "../../../src/harness/secrets/known.ts";
import { temporaryFolder } from "../../support/resources.ts";

type Files = Readonly<Record<string, string | Buffer>>;

async function planWith(t: TestContext, files: Files, app: object = {}, environment = {}): Promise<Plan> {
  const dir = temporaryFolder(t);
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), content);
  }
  const apps = [{ name: "app", command: ["app", ...Object.keys(files)], ...app }];
  const text = JSON.stringify({ name: "plan", apps, phases: [{ name: "steady", duration: "1s" }] });
  const { plan } = await loadPlanText(text, "plan", dir, { trust: true });
  fileWithholder(plan.apps?.[0] as App, plan, environment)();
  return plan;
}

/** The lines as a report, a finding and an error all have them, with a hash sign for what is withheld. */
function shared(plan: Plan, lines: readonly string[]): readonly string[] {
  const inErrors = lines.map(redactOutput);
  const records = lines.map((text): AppRecord => ({ kind: "line", app: "app", atNs: 0, instance: "app-n1", text }));
  const findings = lines.map((line) => `its last line was "${line}"`);
  withholdPrintedIn(records);
  withholdStoredValues(plan, records, findings);
  const texts = redact(withoutStoredValues(plan, records)).map((record) => ("text" in record ? record.text : ""));
  assert.deepEqual(inErrors, texts);
  assert.deepEqual(
    redact(findings),
    texts.map((text) => `its last line was "${text}"`),
  );
  return texts.map((text) => text.replaceAll("_REDACTED_", "#"));
}

function assertWithheld(plan: Plan, values: readonly string[]): void {
  const left = shared(
    plan,
    values.map((value) => `got ${value} there`),
  );
  assert.deepEqual(
    values.filter((_, i) => left[i] !== "got # there"),
    [],
  );
}

/** Each file, and its values as a program reads them. Punctuation keeps a wrong reading from matching in pieces. */
const FORMATS: Readonly<Record<string, readonly [text: string | Buffer, ...values: string[]]>> = {
  "a.env": [
    `export A=e1!a2\nB = "e3\\"b4" # note\nC='e5 $c6'\nD=e7#d8\nE=e9!e0 # note\nF="f1!line\nf2!line"\nG: g1!g2\nH=\${X:-h1!h2}\n#I=i1!i2`,
    ...["e1!a2", 'e3"b4', "e5 $c6", "e7#d8", "e9!e0", "f1!line f2!line", "g1!g2", "h1!h2", "i1!i2"],
  ],
  "windows.env": ["\ufeffA=w1!w2\r\nB=w3!w4\r\n", "w1!w2", "w3!w4"],
  "wide.env": [Buffer.from("\ufeffA=u1!u2\r\n", "utf16le"), "u1!u2"],
  "a.json": [
    '{"a":{"b":["j1!j2", {"c" : "j3\\"\\u00e4\\/j4"}]},\n\t"pin":12345678901234567890123}',
    ...["j1!j2", 'j3"ä/j4', "12345678901234567890123"],
  ],
  "a.jsonc": ['{ // it\'s a comment\n a: \'c1!c2\', "b": "c3!c4", }', "c1!c2", "c3!c4"],
  "a.yaml": [
    "a: y1!y2 # note\nb: [y3!y4, { c: 'y5''y6' }]\nd: >-\n  y7!\n  y8!\ne: !vault 0123e4\n---\n- &x \"y9\\x21y0\"\n",
    ...["y1!y2", "y3!y4", "y5'y6", "y7! y8!", "0123e4", "y9!y0"],
  ],
  "broken.yml": ["a: {{ .Values.a }}\n\tb: b1!b2\nc: [\nd: b3!b4\n", "b1!b2", "b3!b4"],
  "a.toml": [
    `[db]\na = "t1\\"t2" # note\nb = 't3\\t4'\nc = [\n  "t5!t6",\n]\nd = { e = "t7!t8" }\nf = """\nt9!\\\n  t0"""`,
    ...['t1"t2', "t3\\t4", "t5!t6", "t7!t8", "t9!t0"],
  ],
  "a.ini": ['[db]\n; note\na = n1!n2 ; note\nb: n3;n4\nc="n5 n6"\nd[]=n7!n8\n', "n1!n2", "n3;n4", "n5 n6", "n7!n8"],
  "spaced.ini": ["[db]\r\nsigning key = o1!o2 ; note\r\nother salt: o3!o4\r\n", "o1!o2", "o3!o4"],
  "latin.env": [Buffer.from("A=l1é!l2", "latin1"), "l1é!l2", "l1\ufffd!l2", "l1\\xe9!l2"],
  "bytes.env": ["A=v1é!v2", "v1Ã©!v2", "v1\\xc3\\xa9!v2"],
  "a.properties": [
    Buffer.from(`db.a=p1\\:p2\ndb.b p3!p4\ndb.c = p5!\\\n    p6\ndb.d=p7\\u0021ä8\ndb.e=\${E:p9!p0}`, "latin1"),
    ...["p1:p2", "p3!p4", "p5!p6", "p7!ä8", "p9!p0"],
  ],
  "a.xml": ['<a b="x1&amp;x2"><c>\n  x3&lt;x4\n</c><d><![CDATA[x5<x6]]></d></a>', "x1&x2", "x3<x4", "x5<x6"],
  "a.conf": ["masterauth r1!r2\nhttp {\n  sign r3!r4;\n}\n", "r1!r2", "r3!r4"],
  hmac: ["k1! k2!\n", "k1! k2!"],
  "variables.sh": ["export A='s1!s2'\nB=s3%s4; echo", "s1!s2", "s3%s4"],
  "settings.py": ["SIGNER = 'm1!m2'\nDB = {'pw': \"m3!m4\"}", "m1!m2", "m3!m4"],
};
for (const [name, [text, ...values]] of Object.entries(FORMATS))
  test(`the values of ${name} are withheld from the output`, async (t) => {
    assertWithheld(await planWith(t, { [name]: text }), values);
  });

test("a value is withheld however a program escapes it, or cuts it", async (t) => {
  const value = "q1\"ä'/+\\<q2 q3";
  const plan = await planWith(t, { "a.json": JSON.stringify({ value, long: "Zq9xAbCdEfGh12345678" }) });
  const printed = [
    ...[JSON.stringify(value), inspect(value)].map((text) => text.slice(1, -1)),
    JSON.stringify(JSON.stringify(value)).slice(3, -3),
    String.raw`q1\"\u00e4'/+\\<q2 q3`,
    String.raw`q1\"\u00e4'\/+\\<q2 q3`,
    String.raw`q1"ä\'/+\\<q2 q3`,
    String.raw`q1\u0022\u00E4\u0027/\u002B\\\u003Cq2 q3`,
    encodeURIComponent(value),
  ];
  assertWithheld(plan, printed);
  assert.deepEqual(shared(plan, ["key Zq9xAbCd…"]), ["key #…"]);
});

test("a short word is withheld after its key, and stays elsewhere", async (t) => {
  const plan = await planWith(t, { ".env": "DB_PIN=X7k\nZONE=UTC\nDOOR=Sesame\nWORKERS=1000\nMODE=watch" });
  const forms = ["DB_PIN=%", "{ dbPin: '%' }", '{\\"db_pin\\":\\"%\\"}', "{Pin:%}", "{'pin': '%'}", "app.db.pin = %"];
  assert.deepEqual(
    shared(
      plan,
      forms.map((form) => form.replace("%", "X7k")),
    ),
    forms.map((form) => form.replace("%", "#")),
  );
  const lines = ["12:00 UTC: 1000 workers watch", "open Sesame", "a\\nSesame", " [32mSesame [0m"];
  assert.deepEqual(shared(plan, lines), [lines[0], "open #", "a\\n#", " [32m# [0m"]);
  assert.equal(redact("Sesame Street"), "Sesame Street");
});

test("files are found by convention, in scripts, in sources, in each other and for each instance", async (t) => {
  const files = {
    ".env.production": "A=Zq9xfound1",
    "config/default.json": '{"a":"Zq9xfound2","signer":"keys/hmac.txt"}',
    "keys/hmac.txt": "Zq9xfound3",
    "src/main.py": 'open("service.ini")',
    "service.ini": "a=Zq9xfound4",
    "src/.env": "A=Zq9xfound5",
    "each/app-n2.toml": 'a="Zq9xfound6"',
    variables: "A=Zq9xfound7\nB=2",
    "java.properties": "a=Zq9xfound8",
    "listed/a.yaml": "a: Zq9xfound9",
    "result.json": '{"line":"Zq9xunrelated"}',
  };
  const plan = await planWith(t, files, {
    command: ["sh", "-c", ". ./variables; exec python3 src/main.py --settings=each/{name}.toml"],
    count: 2,
    env: { OPTIONS: "-Xmx1g -Dsource=file:java.properties" },
    files: ["listed"],
  });
  assertWithheld(
    plan,
    Array.from({ length: 9 }, (_, i) => `Zq9xfound${i + 1}`),
  );
  assert.deepEqual(shared(plan, ["Zq9xunrelated"]), ["Zq9xunrelated"]);
});

test("files are found anywhere below config/, and the nearest .env above", async (t) => {
  const files = {
    ".env": "A=Zq9xabove1",
    "service/config/environments/production.yml": "a: Zq9xbelow2",
    "service/config/master.key": "Zq9xbelow3\n",
  };
  const plan = await planWith(t, files, { command: ["app"], dir: "service" });
  assertWithheld(plan, ["Zq9xabove1", "Zq9xbelow2", "Zq9xbelow3"]);
});

test("a file of several lines is read whatever its name, if it is listed, mentioned or among settings", async (t) => {
  const errors = ["code = DeadlineExceeded desc = context deadline exceeded", "ErrCompacted: lease_owner_id 0.25"];
  const files = {
    "listed/errors.txt": errors.join("\n"),
    "listed/rows": "{ Zq9xrow }\n# Zq9xcomment\n",
    "listed/variables": "A=Zq9xlines1\nB=2\n",
    "listed/app.settings": '[db]\nsigner = "Zq9xlines2"\n',
    "listed/signers.txt": "Zq9xlines3\nZq9xlines4\n",
    "listed/tenants.csv": "name,signer\nalice,Zq9xlines5\nBob Smith,kqzvwXtrbn\n",
    "listed/tenants.tsv": "name\tsigner\nalice\tZq9xlines6\n",
    "listed/app.yaml.tmpl": "db:\n  signer: Zq9xlines7\n",
    "listed/notes.txt": "Failed calls are retried.\nStarting takes 10 seconds on etcd 3.7.5.\n",
    "listed/Main.scala": 'def main() =\n  log.error("lost 4 locks")\n',
    "config.json": '{"include":"more/local.inc"}',
    "more/local.inc": "a = Zq9xlines8\nb = 2\n",
    "conf.d/10-local": "a Zq9xlines9\nb 2\n",
  };
  const plan = await planWith(t, files, { command: ["app"], files: ["listed"] });
  assertWithheld(
    plan,
    Array.from({ length: 9 }, (_, i) => `Zq9xlines${i + 1}`),
  );
  assertWithheld(plan, ["kqzvwXtrbn"]);
  assertWithheld(plan, ["Zq9xcomment", "Zq9xrow"]);
  const prose = [...errors, "lost 4 locks", "Failed calls are retried.", "Starting takes 10 seconds on etcd 3.7.5."];
  assert.deepEqual(shared(plan, prose), prose);
});

test("a file that the application is given is read in full, whatever its name", async (t) => {
  const files = { "config.groovy": 'a = "g1! g2!"\nb = 2', LICENSE: "l1! l2!", "users.tsv": "a\tZq9xgiven\nb\tc" };
  assertWithheld(await planWith(t, files), ["g1! g2!", "l1! l2!", "Zq9xgiven"]);
});

test("a large or unusual file in a folder of settings is read as settings if a variable has its path", async (t) => {
  const files = {
    "etc/large.ini": `${"; padding\n".repeat(14_000)}a = Zq9xlarge\n`,
    "etc/local": "a = open sesame now\nb = 2",
  };
  const app = { command: ["app", "--config-dir", "etc"], env: { LARGE: "etc/large.ini", LOCAL: "etc/local" } };
  assertWithheld(await planWith(t, files, app), ["Zq9xlarge", "open sesame now"]);
});

test("a .env file stays private if its name ends like a program's", async (t) => {
  const files = { ".env.pl": "A=Zq9xpoland", ".env.md": "A=Zq9xmoldova", "own.sh": "A=1" };
  const plan = await planWith(t, files, { publicSettings: true });
  assertWithheld(plan, ["Zq9xpoland", "Zq9xmoldova"]);
  assert.equal(whyPrivate(join(plan.apps[0].dir, ".env.pl"), "", []), "is a .env file");
  assert.equal(whyPrivate(join(plan.apps[0].dir, "own.sh"), "--env-file", []), "is a .env file");
});

test("the limit counts a value once, however many runs add it", () => {
  const values = new FileValues();
  const add = (i) => values.add(String(i), { name: "", value: "a" }, { published: "", withheldOf: () => [] });
  for (let i = 0; i < 500_000; i++) add(i);
  add(0);
  assert.throws(() => add(500_000), RangeError);
});

test("the scheme of a withheld URL stays in other URLs", async (t) => {
  const plan = await planWith(t, { ".env": "HOOK=https://hooks.example/Zq9xhook" });
  const lines = ["https://hooks.example/Zq9xhook", "GET https://other.example failed"];
  assert.deepEqual(shared(plan, lines), ["#", lines[1]]);
});

test("of many similar values, only the printed ones are screened, however they were printed", () => {
  const keyOf = (i: number): string => hash("sha256", String(i)).slice(0, 24);
  const urlOf = (i: number): string => `https://service.example/v1/${keyOf(i)}?pin=%40${keyOf(-i)}`;
  const values = new FileValues();
  let screened = 0;
  const withheldOf = ({ value }: Setting): readonly string[] => {
    screened++;
    return [value];
  };
  for (let i = 1; i <= 10_000; i++)
    values.add(String(i), { name: "url", value: urlOf(i) }, { published: "", withheldOf });
  assert.equal(screened, 0);
  const padding = " ".repeat(200);
  for (const [before, printed, after] of [
    ["got ", urlOf(9001), ""],
    ["got ", encodeURIComponent(urlOf(9002)), ""],
    ["got ", decodeURIComponent(urlOf(9003)), ""],
    ["got ", keyOf(9004), " from https://service.example"],
    ["got a/", btoa(keyOf(9005)), ""],
    ["got ", keyOf(9006).slice(0, 10), "…"],
    ["got ", btoa(keyOf(9009)).slice(0, 12), "…"],
    [padding, keyOf(9007).slice(0, 10), ""],
    ["", keyOf(9008).slice(10), padding],
  ] as const) {
    const found = values.printedIn([before + printed + after]).map(({ value }) => value);
    assert.ok(found.includes(printed), printed);
  }
  assert.ok(screened < 200, `${screened} values were screened`);
});

test("keys, manifests, messages and what no application has printed stay", async (t) => {
  const files = {
    "go.mod": "module example.com/billing2\n\nrequire go.etcd.io/etcd/client/v3 v3.7.5\n",
    "package.json": '{"name":"billing-api-v2"}',
    "main.c": 'int main() {\n  puts("lost 3 leases");\n}\n',
    "a.toml": 'retryOn = "rpc error 14: member n9 left"\nsigner = { hmacKeyId = "Zq9xkept" }\nprefix = "/jobs/v2/"',
  };
  const plan = await planWith(t, files, { command: ["app"], files: ["."], keys: "/jobs/v2/" });
  const lines = [
    "go.etcd.io/etcd/client/v3 example.com/billing2 billing-api-v2",
    "lost 3 leases",
    "hmacKeyId /jobs/v2/",
  ];
  assert.deepEqual(shared(plan, [...lines, "Zq9xkept"]), [...lines, "#"]);
  assert.equal(redact("puts got rpc error 14: member n9 left"), "puts got rpc error 14: member n9 left");
  assert.deepEqual(redactInput({ text: files["a.toml"] }), { text: files["a.toml"] });
});

test("the token in the URL of an inherited mirror is withheld", async (t) => {
  const environment = { PIP_INDEX_URL: "https://mirror.example/Zq9xpath/simple", https_proxy: "http://Zq9xuser@proxy" };
  assertWithheld(await planWith(t, {}, { publicSettings: true }, environment), ["Zq9xpath", "Zq9xuser"]);
});

test("`publicSettings` shows variables, arguments and configuration, but no secret and no .env", async (t) => {
  const files = {
    "config.yaml": "region: ap-south-7\npassword: Zq9xnamed\nurl: db://me:Zq9xurl@host",
    "secrets.json": '{"a":"Zq9xcredentials"}',
    "own.env": "A=Zq9xdotenv",
  };
  const plan = await planWith(t, files, {
    publicSettings: true,
    command: ["app", "--cell=Cell-B7", "--api-key=Zq9xoption", "secrets.json"],
    env: { ZONE: "eu-west-9", DB_PASSWORD: "Zq9xvariable", PASSED: "Zq9xpassed" },
    passEnv: ["PASSED"],
  });
  assert.deepEqual(shared(plan, ["ap-south-7 Cell-B7 ZONE=eu-west-9"]), ["ap-south-7 Cell-B7 ZONE=eu-west-9"]);
  const secrets = ["named", "url", "credentials", "dotenv", "option", "variable", "passed"];
  assertWithheld(
    plan,
    secrets.map((name) => `Zq9x${name}`),
  );
  const [app] = redact(plan).apps ?? [];
  assert.deepEqual(app?.command, ["app", "--cell=Cell-B7", "--api-key=_REDACTED_", "secrets.json"]);
  assert.deepEqual(app?.env, { ZONE: "eu-west-9", DB_PASSWORD: "_REDACTED_", PASSED: "_REDACTED_" });
  assert.equal(redact("--set apps.app.env.ZONE=eu-west-9"), "--set apps.app.env.ZONE=eu-west-9");
});

test("`publicSettings` admits files that have too many values to withhold", async (t) => {
  const lists = Array.from({ length: 6 }, (_, list) => Array.from({ length: 90_000 }, (_, i) => `${list}x${i}`));
  const files = Object.fromEntries(lists.map((values, list) => [`${list}.json`, JSON.stringify(values)]));
  assertWithheld(await planWith(t, { ...files, ".env": "A=Zq9xamong" }, { publicSettings: true }), ["Zq9xamong"]);
});

test("the advice names `publicSettings` for evidence that lacks a value, unless it has that advice", async (t) => {
  await planWith(t, {});
  const advice = publicSettingsAdvice({ summary: "giving up in _REDACTED_" });
  assert.match(advice.join(), /give it `publicSettings: true` to see their values/);
  assert.deepEqual(publicSettingsAdvice({ summary: "giving up" }), []);
  assert.deepEqual(publicSettingsAdvice(["giving up in _REDACTED_", advice]), []);
});
