/** .ci/new-user, on a small checkout in a home folder that other users cannot enter. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../harness/cluster/support.ts";

const PROBE = `
  id -u >uid
  ls -A "$HOME" >home
  ls -A "$FAULTLINE_ETCD_MIRROR" >mirror 2>&1
  command -v go >go
  echo "$CI$XDG_CACHE_HOME" >variables
  npm config get registry noproxy nodedir >settings
  cat "$npm_config_cafile" >certificates
  echo "$HOME"
  exit 7`;

test("the command gets the way to the registry, but not the caller's privileges, programs, home or variables", (t) => {
  const home = temporaryDirectory(t);
  const script = join(home, "my checkout/.ci/new-user");
  const kept = join(home, "kept");
  cpSync(".ci/new-user", script);
  mkdirSync(join(home, "my checkout/reports/example"), { recursive: true });
  writeFileSync(join(home, "go"), "", { mode: 0o755 });
  writeFileSync(join(home, "ca.pem"), "a private CA");
  const settings = ["registry=http://127.0.0.1:1/", `cafile=${home}/ca.pem`, "nodedir=/usr", "update-notifier=false"];
  writeFileSync(join(home, ".npmrc"), settings.join("\n"));
  const env = {
    PATH: `${home}:${process.env["PATH"]}`,
    HOME: home,
    TMPDIR: home,
    XDG_CACHE_HOME: home,
    CI: "true",
    NPM_CONFIG_NOPROXY: "localhost",
  };

  const { status, stdout, stderr } = spawnSync(script, [PROBE, kept], { cwd: home, env, encoding: "utf8" });

  assert.equal(status, 7, stderr);
  const seen = (name: string): string => readFileSync(join(kept, name), "utf8").trim();
  assert.notEqual(seen("uid"), "0");
  assert.deepEqual(["home", "mirror", "go", "variables"].map(seen), ["", "", "", ""]);
  assert.equal(seen("settings"), "registry=http://127.0.0.1:1/\nnoproxy=localhost\nnodedir=undefined");
  assert.equal(seen("certificates"), "a private CA");
  assert.equal(statSync(join(kept, "uid")).uid, process.getuid?.());
  assert.match(stdout, /^\/.*\/home\n$/);
  assert.equal(existsSync(stdout.trim()), false);
});
