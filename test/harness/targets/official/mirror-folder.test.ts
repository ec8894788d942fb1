/** What is said about a mirror's folder that lacks a release. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { whyNotInSource } from "../../../../src/harness/targets/official/release.ts";
import { temporaryFolder } from "../../../support/resources.ts";

test("a missing folder is not quoted, and a missing file is", (t) => {
  const folder = temporaryFolder(t);
  const whyNot = (path: string) =>
    whyNotInSource({
      version: "3.7.5",
      archive: { file: "etcd.tar.gz" },
      source: { kind: "folder", origin: "mirror", name: "the mirror", path },
    });
  assert.equal(
    whyNot(join(folder, "absent")),
    "FAULTLINE_ETCD_MIRROR is neither an https URL nor an existing folder: correct it",
  );
  assert.equal(
    whyNot(folder),
    "the mirror has no v3.7.5/etcd.tar.gz: check the version, or add that file to the mirror",
  );
});
