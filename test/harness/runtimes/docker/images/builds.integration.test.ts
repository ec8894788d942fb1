/** The images of other builds of etcd-ts and of releases of Go etcd, in a mock engine. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Readable } from "node:stream";
import { test } from "node:test";
import type Dockerode from "dockerode";
import { findMemberImage } from "../../../../../src/harness/runtimes/docker/images/images.ts";
import { TARGET_KINDS } from "../../../../../src/harness/targets/catalogue.ts";
import { GO_ETCD } from "../../../../../src/harness/targets/go-etcd.ts";
import { NO_DOWNLOADS } from "../../../../support/no-downloads.ts";
import { temporaryDirectory } from "../../../cluster/support.ts";

/** `tags` are its images, oldest first. */
function engineWith(tags: Set<string>): Dockerode {
  return {
    getImage: (tag: string) => ({
      inspect: async () =>
        tag === "base" || tags.has(tag) ? { Id: tag, Config: {} } : Promise.reject({ statusCode: 404 }),
      remove: async () => tags.delete(tag),
    }),
    listImages: async ({ filters }: { readonly filters: object }) =>
      "dangling" in filters ? [] : [...tags].map((tag, i) => ({ Id: tag, RepoTags: [tag], Created: i })),
    async buildImage(_: unknown, { t }: { readonly t: string }) {
      tags.add(t);
      return Readable.from([]);
    },
  } as unknown as Dockerode;
}

test("builds with one path and version share an image only if they are equal, and none is pruned while in use", async (t) => {
  const directory = temporaryDirectory(t);
  const write = (name: string, text: string): void => {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  };
  write("package.json", '{ "name": "faultline", "version": "1.0.0" }');
  for (const name of ["base", "env", "proto", "grpc", "etcd"]) write(`dist/src/${name}/main.js`, "");
  const tags = new Set(["faultline-etcd-ts:stale"]);
  const options = {
    dockerode: engineWith(tags),
    environment: { FAULTLINE_BASE_IMAGE: "base" },
    log() {},
    signal: t.signal,
  };
  const image = async () => (await findMemberImage({ kind: "ts", directory }, TARGET_KINDS, options)).reference;
  await assert.rejects(image(), /docker\/server\/package\.json is missing/);

  for (const name of ["package.json", "npm-shrinkwrap.json", "health.js"]) write(`docker/server/${name}`, "");
  const images = [await image()];
  assert.equal(await image(), images[0]);
  for (const name of [
    "dist/src/etcd/main.js",
    "dist/src/grpc/main.js",
    "dist/src/bundle/etcd.bundle.js",
    "docker/server/npm-shrinkwrap.json",
  ]) {
    write(name, "{}");
    images.push(await image());
  }
  assert.deepEqual([...tags], images);
});

test("a mirror of etcd's releases is pulled or refused, although an image was built from the binary", async (t) => {
  const tags = new Set(["faultline-etcd:earlier"]);
  const pull = async (tag: string): Promise<Readable> => {
    if (tag !== "mirror/etcd:v3.6.4") throw new Error("manifest unknown");
    tags.add(tag);
    return Readable.from([]);
  };
  const environment = { ...NO_DOWNLOADS, HOME: "/nowhere", FAULTLINE_ETCD_IMAGE: "mirror/etcd" };
  const options = { dockerode: { ...engineWith(tags), pull }, environment, log() {}, signal: t.signal };
  const find = (version: string) => findMemberImage(GO_ETCD.parse(`etcd@${version}`), TARGET_KINDS, options);
  assert.equal((await find("3.6.4")).label, "etcd 3.6.4 (image mirror/etcd:v3.6.4)");
  await assert.rejects(find("3.6.5"), /mirror\/etcd:v3\.6\.5, which FAULTLINE_ETCD_IMAGE names, is not in/);
});
