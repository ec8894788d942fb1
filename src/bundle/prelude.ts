/** The first module that a program runs from its bundle. The library, which changes no global, omits it. */
import { mapStackTraces } from "../env/node/source-positions.ts";

mapStackTraces();
