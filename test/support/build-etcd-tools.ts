/** The program behind `.ci/etcd-tools [VERSION]`: builds those of etcd, etcdutl and etcdctl that the cache lacks. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { NEWEST_ETCD } from "../../src/harness/model/newest-etcd.ts";
import { buildEtcd, buildGoProgram, cacheFolder } from "../../src/harness/targets/go-etcd-build.ts";

const version = process.argv[2] ?? NEWEST_ETCD;
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());
const options = { environment: process.env, log: console.log, signal: stop.signal };

for (const name of ["etcd", "etcdutl", "etcdctl"]) {
  const folder = join(cacheFolder(process.env), "..", name, version);
  if (existsSync(join(folder, name))) continue;
  const module = `go.etcd.io/etcd/${name}/v3`;
  const tool = { name, module, version, main: { path: module }, withoutGo: `install Go to build ${name}` };
  await (name === "etcd" ? buildEtcd(version, folder, options) : buildGoProgram(tool, folder, options));
}
