import type Dockerode from "dockerode";
import type { BuildName, ResolveContext, ServerBuild } from "../../targets/target.ts";

export interface ImageOptions extends ResolveContext {
  readonly dockerode: Dockerode;
  /** With DOCKER_HOST as that of the same engine, for Docker's own client. FAULTLINE_BASE_IMAGE, FAULTLINE_ETCD_IMAGE and FAULTLINE_TOXIPROXY_IMAGE name other images than the usual ones. */
  readonly environment: NodeJS.ProcessEnv;
}

/** Of a Toxiproxy, either kind. */
export interface ProxyImage {
  readonly image: string;
  /** For the report. */
  readonly name: string;
  /** Arguments of its entry point with which it serves its API at `port` of all addresses. */
  readonly command: (port: number, seed: number) => readonly string[];
}

/** No image can be had: why and what to do, in one line. Exit code 69. */
export class ImageError extends Error {
  override readonly name = "ImageError";
}

/** A target that is ready to start as a container. */
export interface MemberImage extends ServerBuild, BuildName {
  readonly reference: string;
  /** Leading arguments for the entry point, before the member's flags. */
  readonly args: readonly string[];
}
