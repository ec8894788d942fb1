/**
 * Keeps tests from downloading etcd's releases. Importing this module points the process and its children at a mirror
 * that holds nothing. A test that builds an environment of its own must add `NO_DOWNLOADS` to it.
 */

import { join } from "node:path";
import { PACKAGE_FOLDER } from "../../src/harness/host/package.ts";

export const NO_DOWNLOADS: Readonly<Record<string, string>> = {
  // The build does not copy the folder to dist/.
  FAULTLINE_ETCD_MIRROR: join(PACKAGE_FOLDER, "test/support/empty-mirror"),
};

Object.assign(process.env, NO_DOWNLOADS);
