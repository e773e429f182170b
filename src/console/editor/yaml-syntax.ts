// Checks the syntax of YAML in the web console's editor.

import { parseAllDocuments } from "yaml";

export function yamlErrorIn(text: string): string | undefined {
  const [error] = parseAllDocuments(text).flatMap(({ errors }) => errors);
  // The message goes on with an excerpt of the text.
  return error && `This is not valid YAML: ${error.message.replace(/:?\n.*/s, "")}`;
}
