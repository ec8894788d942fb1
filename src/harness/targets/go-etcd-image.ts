/** Where the official images of Go etcd's releases are. */

const REPOSITORY = "gcr.io/etcd-development/etcd";
/** The server's path in those images. */
export const OFFICIAL_PROGRAM = "/usr/local/bin/etcd";

/** The image of a release. FAULTLINE_ETCD_IMAGE names another repository, such as a mirror. */
export function officialImage(version: string, environment: NodeJS.ProcessEnv): string {
  return `${environment["FAULTLINE_ETCD_IMAGE"] || REPOSITORY}:v${version}`;
}
