/** The health check of the images: exits with 0 if the URL responds with 2xx within 3 s. */
import { get } from "node:http";

// The global agent would lead through HTTP_PROXY if NODE_USE_ENV_PROXY is set.
get(process.argv[2], { timeout: 3000, agent: false }, (response) => process.exit(response.statusCode < 300 ? 0 : 1))
  .on("timeout", () => process.exit(1))
  .on("error", () => process.exit(1));
