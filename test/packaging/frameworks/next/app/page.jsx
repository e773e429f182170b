import { countVisit, flag } from "../etcd.js";

export const dynamic = "force-dynamic";

export default async function Page() {
  return <p>{`The flag is ${await flag()}, and this is visit ${await countVisit()}.`}</p>;
}
