/** The first module of every bundle. */
import { mapStackTraces } from "../env/node/source-positions.ts";

/** The `Host` of run.ts. */
declare const bundleHost: { readonly file: string };

mapStackTraces(bundleHost.file);
