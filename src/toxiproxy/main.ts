/** The executable of the embedded Toxiproxy: runs entry.ts from its bundle. */
import { runBundle } from "../bundle/run.ts";

runBundle("toxiproxy");
