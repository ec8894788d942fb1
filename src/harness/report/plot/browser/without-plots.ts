/** The entry point of the script of a page that has collapsed sections, but no plots. */
import { openFoldsOnDemand } from "./folds.ts";

openFoldsOnDemand();
