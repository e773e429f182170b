import { EtcdError } from "etcd-ts";
import { ErrLeaseNotFound } from "etcd-ts/proto";
import { client } from "../../../etcd.js";

export async function GET() {
  const error = await client()
    .kv.put("a", "b", { lease: 7n })
    .catch((error) => error);
  console.error("the call failed:", error);
  return Response.json({ isLeaseNotFound: error instanceof EtcdError && error.row === ErrLeaseNotFound });
}
