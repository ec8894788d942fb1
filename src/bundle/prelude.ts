/** The first module of every bundle. */
import { mapStackTraces } from "../env/node/source-positions.ts";

mapStackTraces();
