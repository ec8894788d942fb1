import type Dockerode from "dockerode";
import type { BuildIdentity } from "../../../model/build.ts";
import type { ServerBuild } from "../../cluster.ts";

export interface ImageOptions {
  readonly dockerode: Dockerode;
  /** With DOCKER_HOST as that of the same engine, for Docker's own client. FAULTLINE_BASE_IMAGE, FAULTLINE_ETCD_IMAGE and FAULTLINE_TOXIPROXY_IMAGE name other images than the usual ones. */
  readonly environment: NodeJS.ProcessEnv;
  /** Told before something that takes long. */
  readonly say: (text: string) => void;
  readonly signal: AbortSignal;
  /** etcd-ts is to be one that can be told how its disk behaves. */
  readonly told?: boolean;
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

/** A target's program in an image. */
export interface MemberImage extends ServerBuild {
  /** Its entry point takes etcd's flags and may write in DATA_DIR. */
  readonly member: string;
  /** What its entry point wants before them. */
  readonly first?: readonly string[];
  /** For people. */
  readonly label: string;
  readonly identity: BuildIdentity;
}

/** What the cluster's containers are made of: images that are in the engine. */
export interface ClusterImages extends MemberImage {
  /** Of what members can be started with instead, by the target as the plan writes it. */
  readonly others?: ReadonlyMap<string, MemberImage>;
  readonly proxy: ProxyImage;
}
