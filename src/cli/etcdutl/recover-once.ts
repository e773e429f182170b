// `etcdutl recover --once ID`, for a step that runs before every start of a member, as in the Helm chart. Once the
// cluster has grown again, a second recovery would drop the writes that only the other members have. So the data
// directory records each ID that has had its effect.
//
// The ID is recorded after the recovery. If the command is killed in between, the member has not started, and the
// next attempt finds it already recovered.

import { type Disk, utf8 } from "#base";
import { dataDirPaths, readText, replaceFile } from "#storage";

export class RecoveryIds {
  private readonly path: string;

  constructor(
    private readonly disk: Disk,
    dataDir: string,
  ) {
    this.path = `${dataDirPaths(dataDir).member}/recoveries`;
  }

  /** Returns why a request with this ID has no effect, or undefined if it is to be carried out. */
  async reasonToSkip(id: string): Promise<string | undefined> {
    if (id === "") return "No recovery is requested, because --once is empty.";
    if (!(await this.read()).includes(`${JSON.stringify(id)}\n`)) return undefined;
    return (
      `The recovery ${JSON.stringify(id)} has already been done, so nothing was changed. ` +
      "If the quorum has been lost again, give --once another ID. With the Helm chart, raise recovery.number."
    );
  }

  async record(id: string): Promise<void> {
    await replaceFile(this.disk, this.path, utf8(`${await this.read()}${JSON.stringify(id)}\n`));
  }

  private async read(): Promise<string> {
    return (await readText(this.disk, this.path)) ?? "";
  }
}
