/** The step runner, on scripts with tiny steps, and on .ci/run and .ci/nightly with simulated steps. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { temporaryFolder } from "../support/resources.ts";

/** Writes a script whose steps are given as `"NAME LIMIT": BODY`. Its step `build` fails if `broken` exists. */
function scriptWith(steps: Record<string, string>, settings = "") {
  const folder = temporaryFolder();
  const declarations = Object.entries({ "build 1m": "[ ! -e broken ]", ...steps }).map(
    ([head, body]) => `step ${head} text\nstep_${head.split(" ")[0]}() {\n${body}\n}`,
  );
  const lines = [`. '${resolve(".ci/runner")}'`, settings, ...declarations, 'run_steps "$@"'];
  writeFileSync(join(folder, "ci"), lines.join("\n"));
  const run = (...args: string[]) => {
    const env = { PATH: process.env["PATH"], TMPDIR: folder };
    // This returns only when no process holds the output open, so it also shows that a step leaves none behind.
    const options = { cwd: folder, env, encoding: "utf8", timeout: 120_000 } as const;
    const { status, stdout, stderr, error } = spawnSync("bash", ["ci", ...args], options);
    assert.ifError(error);
    const rows = [...stdout.matchAll(/^(\w+) +([A-Z-]+) +\d+:\d\d +\d+$/gm)].map(
      ([, name, result]) => `${name} ${result}`,
    );
    return { status, stdout, stderr, table: rows.join(", ") };
  };
  return { run, touch: (name: string) => writeFileSync(join(folder, name), "") };
}

/**
 * Runs a real script without its steps. Each step advances the clock by `seconds`, a Bash expression, and passes unless
 * it is `failing`. Today is the `weekday`, from 1 for Monday.
 */
function simulate(path: string, args: string[], { seconds = "0", failing = "", weekday = 1 } = {}) {
  const folder = temporaryFolder();
  const simulation = `
    results='${folder}'
    # Once unset, SECONDS no longer follows the real clock.
    unset SECONDS
    SECONDS=0
    date() { echo ${weekday}; }
    run_step() {
      local spent=$((${seconds}))
      SECONDS=$((SECONDS + spent))
      if [ "$1" = '${failing}' ]; then result=FAIL; else result=PASS; fi
      echo "$result $spent" >"$results/$1.result"
    }
    run_steps`;
  const script = readFileSync(path, "utf8").replace(/^run_steps/m, () => simulation);
  const options = { env: { PATH: process.env["PATH"], HOME: folder }, encoding: "utf8" } as const;
  const { status, stdout, stderr } = spawnSync("bash", ["--norc", "-c", script, path, ...args], options);
  assert.ok(stderr === "" || status === 64, stderr);
  const rows = [...stdout.matchAll(/^([\w-]+) +([A-Z-]+) +(\d+):(\d\d)\b/gm)].map(([, name, result, min, sec]) => ({
    name: name!,
    result,
    minutes: Number(min) + Number(sec) / 60,
  }));
  const total = rows.pop()?.minutes ?? Number.NaN;
  const having = (wanted: string) => rows.filter(({ result }) => result === wanted).map(({ name }) => name);
  return { status, stdout, rows, total, having };
}

/** The longest that a step can take: it reaches its limit, and its processes ignore SIGTERM. */
const LONGEST = "limit_seconds + grace_seconds + 2";

/** What `.ci/nightly --list` says. */
function nightlyList(...args: string[]) {
  const { stdout } = spawnSync("bash", [".ci/nightly", "--list", ...args], { encoding: "utf8" });
  const namesOf = (pattern: RegExp): string[] => [...(stdout.match(pattern) ?? [])];
  const week = [...stdout.matchAll(/^ {2}(\w+day) +\d+m +(.*)(?:\n +deferred: +(.*))?$/gm)].map(
    ([, day, steps, deferred]) => ({ day: day!, steps: steps!.split(" "), deferred: deferred?.split(" ") ?? [] }),
  );
  assert.equal(week.length, 7);
  return { all: namesOf(/^\S+/gm), searches: namesOf(/^\S+(?= +\d+% )/gm), week };
}

test(".ci/run stops when the step `test` fails, unless it is asked to go on", () => {
  const stopped = simulate(".ci/run", [], { failing: "test" });
  assert.deepEqual([stopped.status, stopped.having("PASS"), stopped.having("FAIL")], [1, ["build"], ["test"]]);
  assert.match(stopped.stdout, /stopped because the step test failed. With --keep-going/);
  const continued = simulate(".ci/run", ["--keep-going"], { failing: "test" });
  assert.deepEqual([continued.status, continued.having("PASS")], [1, ["build", ...stopped.having("NOT-RUN")]]);
  assert.deepEqual(simulate(".ci/run", [], { failing: "thorough" }).having("NOT-RUN"), []);
  assert.deepEqual(simulate(".ci/run", ["--keep-going"], { failing: "build" }).having("PASS"), []);
});

test("a whole .ci/run leaves out the steps that another step or the night has, and runs each if it is named", () => {
  const whole = simulate(".ci/run", []).having("PASS");
  assert.ok(whole.includes("pool"));
  for (const name of ["integration", "e2e", "docker", "package", "knobs"]) {
    assert.ok(!whole.includes(name), name);
    assert.deepEqual(simulate(".ci/run", [name]).having("PASS"), ["build", name]);
  }
  assert.ok(nightlyList().searches.includes("knobs"));
});

test("the step pool runs four tiers, has the output of both of its halves, and fails if either does", () => {
  const step = /^step_pool\(\) \{\n(.*?)^\}/ms.exec(readFileSync(".ci/run", "utf8"))?.[1] ?? assert.fail();
  for (const broken of ["nothing", "script", "in_containers", "use_docker"]) {
    const stubs = ["use_test_programs", "use_docker", "script", "in_containers"].map(
      (name) => `${name}() { echo ${name} "$@"; [ ${name} != ${broken} ]; }`,
    );
    const { stdout, table } = scriptWith({ "pool 1m": step }, stubs.join("\n")).run();
    assert.equal(table, `build PASS, pool ${broken === "nothing" ? "PASS" : "FAIL"}`, broken);
    assert.match(stdout, /^script run integration e2e$.*^use_docker$/ms);
    assert.equal(/^in_containers docker package$/m.test(stdout), broken !== "use_docker");
  }
});

test("a script's report ends the summary, and cannot fail the run", () => {
  const { status, stdout } = scriptWith({ "first 1m": "true" }, "print_report() { echo over budget; false; }").run();
  assert.equal(status, 0);
  assert.match(stdout, /^total +PASS .*\n\nover budget\n$/m);
});

test("the week has every nightly step once, and each night fits the budget even if all of its steps hang", () => {
  const { all, searches, week } = nightlyList();
  assert.deepEqual(["build", ...searches, ...week.flatMap(({ steps }) => steps)].sort(), all.sort());
  for (const [index, { day, steps }] of week.entries()) {
    const night = simulate(".ci/nightly", [], { seconds: LONGEST, weekday: index + 1 });
    assert.deepEqual(night.having("PASS"), ["build", ...searches, ...steps], day);
    assert.ok(night.total <= 330, `${day} takes ${night.total} minutes`);
  }
});

test("a night of an hour searches for a third of it, runs the steps that fit, and defers the others", () => {
  const { searches, week } = nightlyList("60");
  const seconds = '$(if is_search "$index"; then echo "$search_seconds"; else echo "$limit_seconds"; fi)';
  for (const { day, steps, deferred } of week) {
    const night = simulate(".ci/nightly", ["60", day], { seconds });
    assert.deepEqual([night.status, night.having("PASS")], [0, ["build", ...searches, ...steps]], day);
    assert.deepEqual(night.having("DEFERRED"), deferred);
    assert.ok(night.stdout.includes(`deferred for lack of time: .ci/nightly ${deferred.join(" ")}\n`));
    const searched = night.rows.filter(({ name }) => searches.includes(name));
    assert.equal(Math.round(searched.reduce((sum, { minutes }) => sum + minutes, 0)), 20);
  }
});

test("a night ends within a small budget even if every step hangs, and fails if no step fits", () => {
  for (const budget of [5, 30, 120]) {
    const { status, total } = simulate(".ci/nightly", [String(budget)], { seconds: LONGEST });
    assert.ok(total <= budget, `${total} minutes of ${budget}`);
    assert.equal(status, budget === 5 ? 1 : 0);
  }
});

test("--short and named steps ignore the week, and are not deferred", () => {
  const { all, week } = nightlyList();
  assert.deepEqual(simulate(".ci/nightly", ["--short", "20"]).having("PASS"), all);
  const name = week[3]!.steps[0]!;
  assert.deepEqual(simulate(".ci/nightly", ["2", name], { weekday: 1 }).having("PASS"), ["build", name]);
  assert.equal(simulate(".ci/nightly", ["monday", name]).status, 64);
});

test("a second day is refused instead of replacing the first", () => {
  assert.equal(simulate(".ci/nightly", ["monday", "tuesday"]).status, 64);
});

test("the summary names a test file that had to be killed, although its step has passed", () => {
  const { status, stdout } = scriptWith({ "first 1m": "echo 'warning: test/a.test.ts had not ended'" }).run();
  assert.equal(status, 0);
  assert.match(stdout, /^===== summary\nfirst warned: test\/a\.test\.ts had not ended$/m);
});

test("a step that finishes early leaves its time to the next, and --failed runs a deferred step", () => {
  // Seven long steps fill one night each, so that Monday also gets the first and the eighth of the short ones.
  const steps = Object.fromEntries(
    Array.from({ length: 15 }, (_, index) => [`s${index} ${index < 7 ? "200m" : "100m"}`, "true"]),
  );
  const { run } = scriptWith(steps, "budget_minutes=150");
  const night = run("monday");
  assert.deepEqual([night.status, night.table], [0, "build PASS, s0 DEFERRED, s7 PASS, s14 PASS"]);
  assert.equal(run("--failed").table, "build PASS, s0 PASS");
});

test("a failure does not stop later steps, and --failed repeats a step until it has passed", () => {
  const { run, touch } = scriptWith({ "first 1m": "[ -e fixed ]; true", "second 1m": "true" });
  assert.equal(run("--failed").status, 64);
  const whole = run();
  assert.deepEqual([whole.status, whole.table], [1, "build PASS, first FAIL, second PASS"]);
  const chosen = run("second");
  assert.deepEqual([chosen.status, chosen.table], [0, "build PASS, second PASS"]);
  touch("fixed");
  assert.equal(run("--failed").table, "build PASS, first PASS");
  assert.equal(run("--failed").stdout, "No step has failed.\n");
  touch("broken");
  const unbuilt = run();
  assert.deepEqual([unbuilt.status, unbuilt.table], [1, "build FAIL, first NOT-RUN, second NOT-RUN"]);
});

test("a failed case fails its step, whatever follows it", () => {
  const { stdout, table } = scriptWith({
    "early 1m": "half() { false; true; }; check half; check echo went on",
    "code 1m": "expect 2 true",
    "skipped 1m": "check false; skip_step late",
    "expected 1m": "expect 1 false",
  }).run();
  assert.equal(table, "build PASS, early FAIL, code FAIL, skipped FAIL, expected PASS");
  assert.match(stdout, /^went on$/m);
  assert.match(stdout, /^code failed; see .*\n {2}FAILED with exit code 0, expected 2: true$/m);
});

test("the summary has a command to paste for a case that failed or hung", () => {
  const functions = 'half() { printf "half a line"; false; }; text_of_half() { command_text whole "$@"; }';
  const steps = { "fails 1m": "check half 'two words' ''", "hangs 1s": "echo '$ first'; echo '$ second'; sleep 600" };
  const { stdout } = scriptWith(steps, functions).run();
  assert.match(stdout, /^fails failed; see \/.*\n {2}FAILED .*: whole two\\ words ''$/m);
  assert.match(stdout, /^hangs failed; see .*\n {2}its last case was: second$/m);
});

test("the summary quotes the error of a failed test", () => {
  const failingTest = `echo 'require("node:test")("adds", () => { throw new Error("off by one"); })' >adds.cjs`;
  const { stdout } = scriptWith({
    "unit 1m": `${failingTest}; '${process.execPath}' --test --test-reporter=spec adds.cjs`,
  }).run();
  const summary = stdout.slice(stdout.indexOf("unit failed; see"));
  assert.match(summary, /^ {2}\| ✖ adds .*\n {2}\| +Error: off by one$/m);
  assert.doesNotMatch(summary, /^ {2}\| +at /m);
});

test("the summary counts skipped steps, parts and tests, with their reasons", () => {
  const skippedTest = `'${process.execPath}' --test-reporter=spec -e 'require("node:test")("x", { skip: "no Go" })'`;
  const { status, stdout } = scriptWith({
    "whole 1m": "skip_step needs root; false",
    "part 1m": `skip no Go; ${skippedTest}`,
  }).run();
  assert.equal(status, 0);
  assert.match(stdout, /^whole skipped 1: needs root\npart skipped 2: no Go$/m);
  assert.match(stdout, /^whole +SKIP +\S+ +1\npart +PASS +\S+ +2$/m);
});

test("a step ends at its limit even if it ignores SIGTERM, and no step leaves a process", () => {
  const steps = { "hangs 1s": "trap '' TERM; sleep 600", "leaks 1m": "sleep 600 &" };
  const { status, table } = scriptWith(steps, "grace_seconds=1").run();
  assert.deepEqual([status, table], [1, "build PASS, hangs TIMEOUT, leaks PASS"]);
});

test("an interrupt ends the step and the run, with a summary", () => {
  const { status, table } = scriptWith({ "first 5m": "kill -TERM $$; sleep 600", "second 1m": "true" }).run();
  assert.deepEqual([status, table], [130, "build PASS, first INTERRUPTED, second NOT-RUN"]);
});

test("named searches share the time that is left, and a step for which none is left fails the run", () => {
  const hours = 'echo "$(((search_seconds + 1800) / 3600)) hours"';
  const { run } = scriptWith({ "small 10%": hours, "large 30%": hours }, "budget_minutes=1; SECONDS=7200");
  // The first search returns at once, so the second gets its time too.
  assert.deepEqual(run("610", "small", "large").stdout.match(/\d+ hours/g), ["2 hours", "8 hours"]);
  const late = run("120");
  assert.deepEqual([late.status, late.table], [1, "build NOT-RUN, small NOT-RUN, large NOT-RUN"]);
});

test("a search starts no case that would outlast its share", () => {
  const slowCase = "check() { echo ran; SECONDS=$((SECONDS + 500)); }; repeat true";
  const { stdout } = scriptWith({ "search 1%": slowCase }, "budget_minutes=60").run();
  assert.deepEqual(stdout.match(/^ran$/gm), ["ran", "ran"]);
});

test("a short pass runs one case of a list or a search", () => {
  const { run } = scriptWith({ "list 1m": "cases a b", "search 1%": "repeat echo seed FRESH" }, "budget_minutes=60");
  assert.match(run("list").stdout, /^a b$/m);
  const { stdout } = run("--short");
  assert.match(stdout, /^a$/m);
  assert.equal(stdout.match(/^seed \d+$/gm)?.length, 1);
});

test("each step of the real scripts has a function, and each function is a step", () => {
  for (const path of [".ci/run", ".ci/nightly"]) {
    const listed = spawnSync("bash", [path, "--list"], { encoding: "utf8" }).stdout.match(/^\S+/gm);
    const functions = readFileSync(path, "utf8").match(/(?<=^step_)\w+/gm) ?? [];
    assert.deepEqual(listed, ["build", ...functions.map((name) => name.replaceAll("_", "-"))]);
    assert.equal(spawnSync("bash", [path, "misspelt"]).status, 64);
  }
});

test("the GitHub workflow has a job for each step of .ci/run", () => {
  const listed = spawnSync("bash", [".ci/run", "--list"], { encoding: "utf8" }).stdout.match(/^\S+/gm);
  const { matrix } = parse(readFileSync(".github/workflows/ci.yml", "utf8")).jobs.step.strategy;
  // Other jobs have the parts of the first two, and the night has the third.
  const others = ["pool", "docker-plan", "knobs"];
  assert.deepEqual(["build", ...matrix.step, ...others].sort(), listed.sort());
});

test("the nightly workflow runs a whole night as root, and outlasts its budget", () => {
  const job = parse(readFileSync(".github/workflows/nightly.yml", "utf8")).jobs.trials;
  const command = job.steps.find(({ run }: { run?: string }) => run?.includes(".ci/nightly")).run;
  const budget = /^sudo .*"PATH=\$PATH" bash \.ci\/nightly (\d+)$/.exec(command)?.[1];
  assert.ok(budget, command);
  for (const { deferred } of nightlyList(budget).week) assert.deepEqual(deferred, []);
  // GitHub ends a job on its own runners after six hours.
  assert.ok(job["timeout-minutes"] > Number(budget) && job["timeout-minutes"] <= 360);
});
