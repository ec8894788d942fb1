/** Runs lax-store.ts for a target file: `lax-store-main.js LISTEN BACKEND BUG`. */
import { parseEndpoint } from "../../../src/client/endpoints.ts";
import { type LaxBug, laxStore } from "./lax-store.ts";

const [listen = "", backend = "", bug = "none"] = process.argv.slice(2);
await laxStore(parseEndpoint(listen).address, parseEndpoint(backend).address, bug as LaxBug);
