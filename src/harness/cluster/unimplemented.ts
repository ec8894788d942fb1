/** Recognizes the errors with which a store says that it does not have a call, or a part of one. */
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { UNSUPPORTED_TEXT } from "../model/etcd-errors.ts";

export function isUnimplemented(error: unknown): boolean {
  if (!(error instanceof GrpcError)) return false;
  return error.code === StatusCode.UNIMPLEMENTED || UNSUPPORTED_TEXT.test(error.message);
}
