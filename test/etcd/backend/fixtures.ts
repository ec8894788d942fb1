/** Unpacks the data directories in formats/, which real members wrote, one per storage format. Each file is gzipped. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";

/** Returns the path of the unpacked database file. */
export function unpackFixture(fixture: string, dataDirectory: string): string {
  const from = join("test/etcd/backend/formats", fixture);
  for (const name of readdirSync(from, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".gz")) continue;
    const path = join(dataDirectory, "member", name.slice(0, -".gz".length));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, gunzipSync(readFileSync(join(from, name))));
  }
  return join(dataDirectory, "member", "snap", "db");
}
