/** The last step of `npm run build`: records the commit in `dist`, so that the packed package still knows it. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { exitAfterOutput } from "../../env/node/exit.ts";
import { describeCheckout, OWN_ROOT, STAMP_FILE } from "./package-identity.ts";

/** `git archive` puts the hash here (.gitattributes): npm builds a GitHub dependency from such an archive. */
const ARCHIVED_COMMIT = "$Format:%H$";

const described = await describeCheckout(OWN_ROOT, { environment: process.env, signal: new AbortController().signal });
writeFileSync(join(OWN_ROOT, STAMP_FILE), `${described ?? ARCHIVED_COMMIT}\n`);
await exitAfterOutput();
