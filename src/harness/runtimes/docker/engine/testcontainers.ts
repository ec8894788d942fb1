/** Loads `testcontainers` from the bundle that the build writes next to this file, and adapts its client. */

import { createRequire } from "node:module";
import type * as testcontainers from "testcontainers";
import { compiledUrl } from "../../../../env/node/compiled.ts";

export type Testcontainers = typeof testcontainers;

/** Loads testcontainers, which only runs in containers need. */
export function loadTestcontainers(): Testcontainers {
  return createRequire(compiledUrl(import.meta.url))("./testcontainers.bundle.cjs") as Testcontainers;
}

/**
 * After a start, testcontainers waits 30 s for all of a container's ports to be bound, and then removes the container
 * with its log. It has no option for that, so the ports that will never be bound are hidden from its client: all those
 * of a container that has exited, and the unpublished ones of its image, which Podman lists as null.
 */
export function hideUnboundPorts({ container: containers }: testcontainers.ContainerRuntimeClient): void {
  const inspect = containers.inspect.bind(containers);
  containers.inspect = async (container) => {
    const inspected = await inspect(container);
    const { State, HostConfig, NetworkSettings } = inspected;
    const ports = State.Running ? Object.entries(HostConfig.PortBindings ?? {}) : [];
    HostConfig.PortBindings = Object.fromEntries(ports.filter(([, bindings]) => bindings !== null));
    if (!State.Running) NetworkSettings.Ports = {};
    return inspected;
  };
}
