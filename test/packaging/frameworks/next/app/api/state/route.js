import { flag } from "../../../etcd.js";

export async function GET() {
  return Response.json({ flag: await flag() });
}
