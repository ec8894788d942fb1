/** The last step of `npm run build`: records the commit in `dist`, so that the packed package still knows it. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { exitAfterOutput } from "../../env/node/exit.ts";
import { PACKAGE_FOLDER } from "../host/package.ts";
import { describeCheckout, STAMP_FILE } from "./package-identity.ts";

/** `git archive` puts the hash here (.gitattributes): npm builds a GitHub dependency from such an archive. */
const ARCHIVED_COMMIT = "$Format:%H$";

const described = await describeCheckout(PACKAGE_FOLDER, {
  environment: process.env,
  signal: new AbortController().signal,
});
writeFileSync(join(PACKAGE_FOLDER, STAMP_FILE), `${described ?? ARCHIVED_COMMIT}\n`);
await exitAfterOutput();
