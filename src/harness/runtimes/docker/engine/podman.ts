/** Makes up for differences between Podman's Docker-compatible API and Docker's own. */
import type Dockerode from "dockerode";
import type { ContainerRuntimeClient } from "testcontainers";

/** On amd64, where a page always has 4 KiB. Elsewhere the size depends on the kernel, and the API does not tell it. */
const PAGES_PER_MEGABYTE = 256;

/**
 * Creates a network that is isolated from others, as Docker's are. Podman 4.3 takes that option only in its own API.
 * Rejects with the engine's error, or if the network has no DNS.
 */
export async function createPodmanNetwork(
  { modem }: Dockerode,
  { Name, Driver, Labels, abortSignal }: Dockerode.NetworkCreateOptions,
): Promise<void> {
  const request = {
    method: "POST",
    path: "/v4.0.0/libpod/networks/create",
    options: { name: Name, driver: Driver, labels: Labels, dns_enabled: true, options: { isolate: "true" } },
    statusCodes: { 200: true },
    ...(abortSignal !== undefined && { abortSignal }),
  };
  const network = await new Promise((resolve, reject) => {
    modem.dial(request, (error, created) => (error ? reject(error) : resolve(created)));
  });
  if ((network as { readonly dns_enabled?: boolean }).dns_enabled !== true)
    throw new Error("Podman's networks have no DNS: install netavark and aardvark-dns, or CNI's dnsname plugin");
}

/**
 * Creates a volume. Podman 4.3 mistakes the size of a tmpfs for a quota on its own disk; if it refuses that, the size
 * is given in pages. Rejects with the engine's error, or if the size of a page is unknown.
 */
export async function createPodmanVolume(
  { container: { dockerode }, info }: ContainerRuntimeClient,
  volume: Dockerode.VolumeCreateOptions,
): Promise<void> {
  try {
    await dockerode.createVolume(volume);
  } catch (error) {
    const mountOptions = volume.DriverOpts?.["o"];
    if (mountOptions === undefined || !/project quota/i.test((error as Error).message)) throw error;
    const { architecture } = info.containerRuntime;
    if (architecture !== "amd64")
      throw new Error(`this Podman cannot limit the size of a volume on ${architecture}: use a later one, or Docker`);
    const inPages = mountOptions.replace(
      /size=(\d+)m/,
      (_, megabytes) => `nr_blocks=${megabytes * PAGES_PER_MEGABYTE}`,
    );
    await dockerode.createVolume({ ...volume, DriverOpts: { ...volume.DriverOpts, o: inPages } });
  }
}
