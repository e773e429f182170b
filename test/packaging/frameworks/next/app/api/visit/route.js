import { countVisit } from "../../../etcd.js";

export async function POST() {
  return Response.json({ visits: await countVisit() });
}
