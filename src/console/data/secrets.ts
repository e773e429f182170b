// Hides the data of a Kubernetes Secret in the web console, so that opening a key does not put it on the screen.

interface Secret {
  readonly data?: Record<string, string>;
  readonly stringData?: Record<string, string>;
  readonly metadata?: { readonly annotations?: Record<string, string> };
}

/** Changes the object. The annotations are hidden too, because `kubectl apply` copies the data into one. */
export function hideSecret(secret: Secret): Secret {
  for (const key of ["data", "stringData"] as const) hide(secret[key]);
  hide(secret.metadata?.annotations);
  return secret;
}

function hide(fields: unknown): void {
  if (typeof fields !== "object" || fields === null) return;
  for (const name of Object.keys(fields)) Reflect.set(fields, name, "(hidden)");
}
