/**
 * Builds images from this checkout's dist/, and imports them into a running local Kubernetes as NAME:TAG:
 *
 *   npm run program -- system/kubernetes/local/load-images STATE TAG NAME...
 *
 * NAME is faultline, a stage of docker/Dockerfile such as etcd-ts, or NAME=FILE for an image with FILE as `etcd`.
 */
import { loadImages } from "./images.ts";

const [state, tag, ...names] = process.argv.slice(2);
if (state === undefined || tag === undefined || names.length === 0) {
  console.error("usage: load-images.js STATE TAG NAME...");
  process.exit(64);
}
loadImages(state, tag, names);
