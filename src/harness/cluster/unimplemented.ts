/** Recognizes the errors with which a store says that it does not have a call, or a part of one. */
import { GrpcError, StatusCode } from "../../grpc/status.ts";

/** Not every store uses the code UNIMPLEMENTED: kine sends UNKNOWN and INVALID_ARGUMENT. */
export const UNSUPPORTED_TEXT: RegExp = /unsupported|not supported|not implemented/i;

export function isUnimplemented(error: unknown): boolean {
  if (!(error instanceof GrpcError)) return false;
  return error.code === StatusCode.UNIMPLEMENTED || UNSUPPORTED_TEXT.test(error.message);
}
