/** Downloading a release from a folder, and from servers on 127.0.0.1. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { crc32 } from "node:zlib";
import { archiveOf } from "../../../../src/harness/targets/official/archive.ts";
import { IDLE_TIMEOUT_MS } from "../../../../src/harness/targets/official/transfer.ts";
import { unpackPrograms } from "../../../../src/harness/targets/official/unpack.ts";
import { FAULTLINE } from "../../../support/faultline.ts";
import { pemFile, SERVER } from "../../../support/tls.ts";
import { etcdScript, fails, Machine, skip, tarGz } from "./machine.ts";
import { filesOf, listen, served, skipPauses } from "./servers.ts";

const options = { skip, timeout: 30_000 };
const OFFICIAL = "etcd@3.7.5+official";
const { folder: INSIDE, file: ARCHIVE } = archiveOf("3.7.5", process);

test("a download holds only the server and its restore tool, and is cached for its source", options, async (t) => {
  const machine = new Machine(t);
  machine.publishArchive(
    "3.7.5",
    await tarGz([
      { name: `${INSIDE}/`, type: "directory" },
      { name: "../../../escaped", text: "x" },
      { name: `${INSIDE}/etcdutl`, type: "symlink", linkname: "/bin/sh" },
      // These exceed every buffer, so that reading and skipping must both wait.
      { name: `${INSIDE}/etcdctl`, text: "x".repeat(5_000_000) },
      { name: `${INSIDE}/etcd`, text: etcdScript("3.7.5", "go1.1", "#".repeat(20_000_000)) },
      { name: `${INSIDE}/etcdutl`, text: "utl" },
    ]),
  );
  const { command, label, identity, restoreTool } = await machine.find(OFFICIAL, true);
  assert.equal(label, "etcd 3.7.5 (binary from a mirror, go1.1)");
  assert.deepEqual([identity.origin, identity.compiler], ["mirror", "go1.1"]);
  assert.deepEqual(readdirSync(dirname(command[0])).sort(), [".claims", "etcd", "etcdutl"]);
  assert.equal(readFileSync(restoreTool.command[0], "utf8"), "utl");
  assert.equal(existsSync(join(machine.folder, "escaped")), false);
  assert.match(machine.messages.join("\n"), /^downloading etcd-v3.*\ndownloaded (.*) of \1 of etcd 3\.7\.5$/s);
  rmSync(machine.mirror, { recursive: true });
  assert.deepEqual((await machine.find(OFFICIAL)).command, command);
  machine.environment["FAULTLINE_ETCD_MIRROR"] = "me:s3cret@mirror.test";
  await assert.rejects(machine.find(OFFICIAL), fails(/https .*folder/));
});

test("a missing or wrong checksum is an error, and nothing is run or kept", options, async (t) => {
  const machine = new Machine(t);
  await machine.publish("3.7.5", { etcd: `#!/bin/sh\n: >${machine.folder}/ran` });
  const checksums = join(machine.mirror, "v3.7.5", "SHA256SUMS");
  writeFileSync(checksums, `${"0".repeat(64)}  ${ARCHIVE}\n`);
  await assert.rejects(machine.find(OFFICIAL), fails(/has the checksum \w{64}, but SHA256SUMS says 0{64}: choose/));
  writeFileSync(checksums, `${"0".repeat(64)}  etcd-v3.7.5-darwin-amd64.zip\n`);
  await assert.rejects(machine.find(OFFICIAL), fails(/has no checksum for etcd-v3\.7\.5-linux/));
  rmSync(checksums);
  await assert.rejects(machine.find(OFFICIAL), fails(/ v3\.7\.5\/SHA256SUMS: /));
  assert.deepEqual([machine.downloads(), existsSync(join(machine.folder, "ran"))], [[], false]);
});

test("an archive that is damaged or holds something else is not kept", options, async (t) => {
  const machine = new Machine(t);
  const etcd = (text: string) => tarGz([{ name: `${INSIDE}/etcd`, text }]);
  const digits = Array.from({ length: 100_000 }, (_, i) => i).join();
  for (const [archive, message] of [
    [Buffer.from("<html>"), /cannot be unpacked/],
    [(await etcd(digits)).subarray(0, 50_000), /cannot be unpacked/],
    [(await tarGz([{ name: "skipped", text: digits }])).subarray(0, 50_000), /cannot be unpacked/],
    [await tarGz([{ name: "etcd", text: "x" }]), /lacks the program/],
    [await etcd(etcdScript("3.7.4")), /holds etcd 3\.7\.4/],
  ] as const) {
    machine.publishArchive("3.7.5", archive);
    await assert.rejects(machine.find(OFFICIAL), fails(message));
  }
  assert.deepEqual(machine.downloads(), []);
});

/** A zip archive without compression. Each entry is a name, a text and a Unix mode. */
function zipOf(entries: readonly (readonly [string, string, number])[]): Buffer {
  const words = (...values: number[]): Buffer => Buffer.from(new Uint32Array(values).buffer);
  let files = Buffer.alloc(0);
  let directory = Buffer.alloc(0);
  for (const [name, text, mode] of entries) {
    const sizes = words(0, 0, crc32(text), text.length, text.length, name.length);
    const place = Buffer.concat([Buffer.alloc(6), words(mode << 16, files.length)]);
    directory = Buffer.concat([directory, words(0x02014b50, 0x000a031e), sizes, place, Buffer.from(name)]);
    files = Buffer.concat([files, words(0x04034b50), Buffer.from([10, 0]), sizes, Buffer.from(name + text)]);
  }
  const end = words(0x06054b50, 0, entries.length * 0x10001, directory.length, files.length);
  return Buffer.concat([files, directory, end, Buffer.alloc(2)]);
}

test("the programs are taken from the zip archive of macOS, but no link is", options, async (t) => {
  const { folder, bin, abort } = new Machine(t);
  const archive = archiveOf("3.7.5", { platform: "darwin", arch: "arm64" });
  const path = join(folder, archive.file);
  const entry = (name: string, mode: number) => [`${archive.folder}/${name}`, `text of ${name}`, mode] as const;
  writeFileSync(path, zipOf([entry("README.md", 0o100644), entry("etcd", 0o100755), entry("etcdutl", 0o120777)]));
  await unpackPrograms({ archive, path, programs: ["etcd", "etcdutl"], into: bin, signal: abort.signal });
  assert.deepEqual([readdirSync(bin), readFileSync(join(bin, "etcd"), "utf8")], [["etcd"], "text of etcd"]);
});

test("a redirect is followed, and the mirror's password stays with the mirror", options, async (t) => {
  const seen: unknown[] = [];
  const other = createServer((request, response) => {
    seen.push(request.headers.authorization);
    filesOf(machine)(request, response);
  });
  const port = await listen(t, other);
  const machine = await served(t, ({ url }, response) =>
    response.writeHead(302, { location: `http://me:s3cret@127.0.0.1:${port}${url}` }).end(),
  );
  const found = await machine.find(OFFICIAL);
  assert.deepEqual(seen, [undefined]);
  assert.doesNotMatch(JSON.stringify([found, machine.messages]), /s3cret/);
});

test("conflicting checksums are refused, and a damaged entry of the cache is named", options, async (t) => {
  const machine = new Machine(t);
  await machine.publish("3.7.5");
  const list = join(machine.mirror, "v3.7.5", "SHA256SUMS");
  const line = readFileSync(list, "utf8");
  writeFileSync(list, line + line.replace(/^\w+/, "0".repeat(64)));
  await assert.rejects(machine.find(OFFICIAL), fails(/has conflicting checksums for /));
  writeFileSync(list, line + line);
  writeFileSync((await machine.find(OFFICIAL)).command[0], "#!/bin/sh\nkill -SEGV $$");
  await assert.rejects(machine.find(OFFICIAL), fails(/holds no working etcd 3\.7\.5 \(.+\): remove that folder/));
});

test("each failure of a server is one line with its remedy, and leaves nothing", options, async (t) => {
  skipPauses(t);
  const cases: readonly (readonly [RequestListener, RegExp])[] = [
    [(_, response) => response.writeHead(403).end(), /status 403 .*: check the user and the password/],
    [(_, response) => response.writeHead(302, { location: "ftp://127.0.0.1/s3cret" }).end(), /without HTTPS/],
    [(_, response) => response.writeHead(302, { location: "http://localhost.:1/" }).end(), /without HTTPS/],
    [(_, response) => response.writeHead(302, { location: "http://[s3cret" }).end(), /without HTTPS/],
    [({ url }, response) => response.writeHead(302, { location: `${url}.tar.gz` }).end(), /more than 10 times/],
    [({ url }, response) => response.writeHead(307, { location: url }).end(), /redirects more than 10 times/],
    [(_, response) => response.writeHead(200, { "content-length": 2 ** 30 }).write("x"), /is larger than/],
    [({ socket }) => socket.end("HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nx"), /failed .*: run the command again/],
    [({ socket }) => socket.destroy(), /^\D*3 .* http:\/\/127.0.0.1:\d+ \(ECONNRESET\): /],
  ];
  for (const [archive, message] of cases) {
    const machine = await served(t, archive);
    await assert.rejects(machine.find(OFFICIAL), fails(message));
    assert.deepEqual(machine.downloads(), []);
  }
  await assert.rejects((await served(t)).find("etcd@3.7.99+official"), fails(/ v3\.7\.99.*: /));
});

test("a download ends at an interrupt and when its server is silent, and leaves nothing", options, async (t) => {
  const interrupted = await served(t, (_, response) =>
    response.write("x", () => interrupted.abort.abort(new Error("enough"))),
  );
  await assert.rejects(interrupted.find(OFFICIAL), /enough/);
  const silent = await served(t, () => t.mock.timers.tick(IDLE_TIMEOUT_MS));
  t.mock.timers.enable({ apis: ["setTimeout"] });
  skipPauses(t);
  await assert.rejects(silent.find(OFFICIAL), fails(/sent nothing for 30 s: check the network/));
  assert.deepEqual([interrupted.downloads(), silent.downloads()], [[], []]);
});

test("two concurrent downloads end with one entry", options, async (t) => {
  const waiting: Parameters<RequestListener>[] = [];
  const machine = await served(t, (...exchange) => {
    if (waiting.push(exchange) === 2) for (const one of waiting) filesOf(machine)(...one);
  });
  const [first, second] = await Promise.all([machine.find(OFFICIAL), machine.find(OFFICIAL)]);
  assert.deepEqual([first.command, machine.downloads().length], [second.command, 1]);
});

test("HTTPS_PROXY tunnels the download, and each password reaches only its own server", options, async (t) => {
  const machine = new Machine(t);
  await machine.publish("3.7.5", { etcd: etcdScript("3.7.4") });
  const seen = new Set<string>();
  const mirror = createSecureServer(SERVER, (request, response) => {
    seen.add(`mirror ${request.headers.authorization} ${request.headers["proxy-authorization"]}`);
    filesOf(machine)(request, response);
  });
  const port = await listen(t, mirror);
  const proxy = createServer().on("connect", ({ headers }, socket) => {
    seen.add(`proxy ${headers.authorization} ${headers["proxy-authorization"]}`);
    const upstream = connect(port, "127.0.0.1", () => socket.write("HTTP/1.1 200 OK\r\n\r\n"));
    for (const end of [socket, upstream]) end.on("error", () => undefined);
    socket.pipe(upstream).pipe(socket);
  });
  const env = {
    ...machine.environment,
    // The final dot keeps the name from counting as loopback, which bypasses a proxy. The certificate still fits.
    FAULTLINE_ETCD_MIRROR: `https://me:s3cret@localhost.:${port}`,
    HTTPS_PROXY: `http://you:s3cret@127.0.0.1:${await listen(t, proxy)}`,
  };
  const errorOf = async (more: NodeJS.ProcessEnv): Promise<string> => {
    const args = [FAULTLINE, "run", "steady", "--target", OFFICIAL, "--out", join(machine.folder, "reports")];
    const { code, stderr } = await promisify(execFile)(process.execPath, args, { env: { ...env, ...more } }).catch(
      (error) => error,
    );
    assert.equal(code, 69, stderr);
    assert.doesNotMatch(stderr, /s3cret/);
    return stderr;
  };
  assert.match(await errorOf({}), /proxy 127.* NODE_EXTRA_CA_CERTS/);
  // The wrong version shows that the archive has arrived, and spares the run.
  assert.match(await errorOf({ NODE_EXTRA_CA_CERTS: pemFile("ca") }), /holds etcd 3\.7\.4/);
  const expected = [`proxy undefined Basic ${btoa("you:s3cret")}`, `mirror Basic ${btoa("me:s3cret")} undefined`];
  assert.deepEqual([...seen], expected);
});
