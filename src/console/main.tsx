// The entry point of the web console, a browser UI for a cluster's members, keys, leases and users. It connects
// the state to the browser, and draws the page. DESIGN.md explains how the parts fit together.

import { render } from "preact";
import { restoreActor } from "./state/actor.js";
import { SECRET } from "./state/api.js";
import { startCluster } from "./state/cluster.js";
import { hasModifiedDrafts } from "./state/drafts.js";
import { noteUserAction } from "./state/pace.js";
import { isHidden } from "./state/resource.js";
import { App } from "./views/app.js";

// `etcdctl console` puts a secret into the URL. Other tabs need it too, and the address bar must not show it.
const secret = new URLSearchParams(location.search).get("secret");
if (secret !== null) {
  localStorage.setItem(SECRET, secret);
  history.replaceState(null, "", location.pathname + location.hash);
}

noteUserAction();
for (const type of ["click", "keydown", "input", "hashchange", "visibilitychange"])
  addEventListener(type, noteUserAction, { capture: true });

isHidden.value = document.hidden;
document.addEventListener("visibilitychange", () => {
  isHidden.value = document.hidden;
});
addEventListener("beforeunload", (event) => {
  if (hasModifiedDrafts()) event.preventDefault();
});

restoreActor();
startCluster();
render(<App />, document.getElementById("app")!);
