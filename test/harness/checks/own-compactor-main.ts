/** Runs etcd-ts as a store that lets every API server lose on `compact_rev_key`, as earlier releases of kine do. */
import { serve } from "../../../src/etcd/server/process.ts";
import { COMPACT_REV_KEY } from "../../../src/harness/model/store-traits.ts";
import { RangeResponse, ResponseHeader, type TxnRequest, TxnResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";

const header = ResponseHeader.create();
const value = RangeResponse.create({ header, kvs: [KeyValue.create()], count: 1 });
const LOST = TxnResponse.create({ header, responses: [{ response: { kind: "responseRange", value } }] });

const isClaim = ({ compare }: TxnRequest): boolean =>
  compare.some(({ key }) => Buffer.from(key).toString() === COMPACT_REV_KEY);

serve(process.argv.slice(2), process.env, {
  requests: (requests) => ({
    range: requests.range.bind(requests),
    put: requests.put.bind(requests),
    deleteRange: requests.deleteRange.bind(requests),
    compact: requests.compact.bind(requests),
    txn: (request, ...rest) => (isClaim(request) ? Promise.resolve(LOST) : requests.txn(request, ...rest)),
  }),
});
