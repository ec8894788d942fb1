/**
 * Connects to the engine as a run does, and prints the result. It is a program because a process can use only one
 * engine.
 */
import { connectEngine } from "../../../../../src/harness/runtimes/docker/engine/engine.ts";

const before = JSON.stringify(process.env);
const { url, address, bindAddress, dockerode, environment } = await connectEngine(process.env);
const { Version: version } = await dockerode.version();
const changed = before !== JSON.stringify(process.env);
console.log(JSON.stringify({ url, address, bindAddress, version, changed, client: environment["DOCKER_HOST"] }));
process.exit();
