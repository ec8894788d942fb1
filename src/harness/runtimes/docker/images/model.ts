/** The types shared by the code that finds and builds images. */
import type Dockerode from "dockerode";
import { EnvironmentError } from "../../../model/exit.ts";
import type { ResolveContext } from "../../../targets/target.ts";

export interface ImageOptions extends ResolveContext {
  readonly dockerode: Dockerode;
  /**
   * The environment for the Docker CLI, whose DOCKER_HOST must select the same engine as `dockerode`.
   * FAULTLINE_BASE_IMAGE, FAULTLINE_ETCD_IMAGE and FAULTLINE_TOXIPROXY_IMAGE override the default images.
   */
  readonly environment: NodeJS.ProcessEnv;
}

/** The image of a Toxiproxy, Shopify's or the embedded one. */
export interface ProxyImage {
  readonly image: string;
  /** The proxy's name in the report. */
  readonly name: string;
  /**
   * Where a request to its API has the token: as the first part of the path, or as a bearer token in the header. Before
   * 2.13, Shopify's ignores both its variable and the header.
   */
  readonly tokenIn: "path" | "header";
  /** The arguments that make the proxy serve its API on `port`, on all interfaces. */
  readonly command: (port: number, seed: number) => readonly string[];
}

/** An image cannot be found or built. The message is one line with the cause and the remedy. Exit code 69. */
export class ImageError extends EnvironmentError {
  override readonly name = "ImageError";
}
