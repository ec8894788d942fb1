/** The program of an etcd-ts whose slices are so small that most ranges, deletions and transactions take several. */
import { serve } from "../../../src/etcd/server/process.ts";

const sliceLimits = { keys: 2, bytes: 64, scannedKeys: 3 };

serve(process.argv.slice(2), process.env, { member: (options) => ({ ...options, sliceLimits }) });
