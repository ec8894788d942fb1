/** What the allow-list keeps of variables, arguments and scripts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Position, withheldParts } from "../../../src/harness/secrets/allow-list.ts";

/** The value with a hash sign for each withheld part. */
function shown(value: string, position: Position): string {
  return withheldParts(value, position, (word) => word === "Settings.toml").reduceRight(
    (text, { start, text: part }) => `${text.slice(0, start)}#${text.slice(start + part.length)}`,
    value,
  );
}

test("ordinary settings are kept as variables and as arguments", () => {
  const values = [
    ...[
      "",
      "0",
      "-1",
      "0.25",
      "8589934592",
      "64MiB",
      "50%",
      "200ms",
      "1m30s",
      "on",
      "TRUE",
      "No",
      "debug",
      "read-only",
    ],
    ...["{data}", "{data}/client", "127.0.0.1:{port.http}", "http://localhost:8080/health", ":8080", "n1,n2"],
    ...[
      "Settings.toml",
      "{dir}/Settings.toml",
      "worker-fixed.mjs",
      "-fsS",
      "-j4",
      "--log.maxSize=10",
      "--hosts={hosts}",
    ],
  ];
  for (const value of values)
    for (const position of ["variable", "argument"] as const) assert.equal(shown(value, position), value);
  assert.equal(shown("--inspect --stack-size=900", "variable"), "--inspect --stack-size=900");
});

test("every other form is withheld", () => {
  const values = [
    ...["hunter2", "Swordfish", "INFO", "correcthorsebattery", "correct horse", "correct-horse-battery", "admin:admin"],
    ...["4111111111111111", "10.2.3.4", "db.example.com", "/etc/app/key", "QUJDREVGRw==", "MFRGGZA=", "пароль", "a\nb"],
    ...["{Zq9x}", "app:pw@tcp(127.0.0.1:{port.db})/x", "{name}-Zq9x", "http://127.0.0.1:{port.http}/Zq9x", '{"a":1}'],
    ...["127.0.0.1.example.com", "pa$word", "$ecret"],
  ];
  for (const value of values)
    for (const position of ["variable", "argument"] as const) assert.equal(shown(value, position), "#", value);
  assert.equal(shown("--inspect --title=Zq9x", "variable"), "#");
});

test("an argument keeps the name of its option or variable", () => {
  const expected = {
    "--dsn=a:Zq9x@b": "--dsn=#",
    "-pZq9xword": "-p#",
    "KEY=Zq9x": "KEY=#",
    "--Zq9x": "#",
    "Zq9x=1": "#",
  };
  for (const [word, kept] of Object.entries(expected)) assert.equal(shown(word, "argument"), kept);
});

test("a program is kept, unless it is a whole command line", () => {
  assert.equal(shown("/opt/Acme/bin/Server2", "program"), "/opt/Acme/bin/Server2");
  assert.equal(shown("./server -k Zq9x", "program"), "./server -k #");
});

test("a script keeps its syntax, programs, variables and ordinary words", () => {
  for (const script of [
    'test "$BUG" != on && exec python3 cache.py {endpoint} 2>&1 >/dev/null',
    'i=0; while [ $i -lt 5 ]; do i=$((i + 1)); echo "leading with token $i"; done # counts to five',
    'total=$(etcdctl-ts get total --print-value-only); n="$(cat {data}/n)"; printf \'%s of 60\\n\' "$total"',
  ])
    assert.equal(shown(script, "script"), script);
});

test("a script loses each other word, however it is quoted", () => {
  const expected = {
    'put k "Zq$((7 * 9))x" && echo started': 'put k "#" && echo started',
    "KEY=Zq9x app --unlock 'correct horse' -k Zq\\ 9x": "KEY=# app --unlock '#' -k #",
    "app 'pa$WORD' \"a\"'Zq9x'": "app '#' #",
    'echo "correct horse" | app; echo "open sesame" > f; x=$(echo "open sesame")':
      'echo "#" | app; echo "#" > f; x=$(echo "#")',
    'echo "key is Zq9x" # or Zq9y': 'echo "key is #" # or #',
    'app "$(cat Zq9x)" ${KEY:-Zq9x} `get Zq9x`': 'app "$(cat #)" # `get #`',
    "app <<end\nuser root\nsesame\nend": "app <<end\n#\nend",
    "app <<'EOF' >/dev/null; true\nZq9x\n EOF\nEOF\nexec app Zq9y": "app <<'EOF' >/dev/null; true\n#\nEOF\nexec app #",
    "app <<A 3<<-B\nA\n\tsesame\n\tB\ntrue": "app <<A 3<<-B\nA\n#\n\tB\ntrue",
    "app <<EOF\nsesame\ntrue": "app <<EOF\n#",
    "KEYS=(Zq9x Zq9y)": "KEYS=(# #)",
    "app 'open sesame": "app #",
    "app \\\n  Zq9x": "app \\\n  #",
  };
  for (const [script, kept] of Object.entries(expected)) assert.equal(shown(script, "script"), kept);
});
