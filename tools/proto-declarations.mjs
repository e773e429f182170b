// Lists what a .proto file declares. Unlike protoc, it does not need the files that it imports, which in
// etcd's case are spread over several other projects.

/** Returns one line for each RPC, field and enum value, such as `field mvccpb.KeyValue.key = 1`. */
export function declarationsOf(source) {
  const code = source
    .replace(/"(?:\\.|[^"\\\n])*"|\/\/.*|\/\*[\s\S]*?\*\//g, "") // strings and comments
    .replace(/\[[^\]]*\]/g, ""); // the options of fields
  const lines = [];
  /** The open blocks. Those of a oneof or an option have no name. */
  const blocks = [{ name: /^\s*package ([\w.]+);/m.exec(code)?.[1] }];
  for (const [, text, end] of code.matchAll(/([^;{}]*)([;{}])/g)) {
    const statement = text.trim();
    const scope = blocks.flatMap(({ name }) => name ?? []).join(".");
    const rpc = /^rpc\s+(\w+)/.exec(statement);
    const numbered = /^(?!option\b)(?:.*\s)?(\w+)\s*=\s*(-?\w+)$/s.exec(statement);
    const { kind } = blocks.at(-1);
    if (rpc !== null) lines.push(`rpc ${scope}.${rpc[1]}`);
    else if (numbered !== null && end === ";" && ["message", "oneof", "enum"].includes(kind))
      lines.push(`${kind === "enum" ? "value" : "field"} ${scope}.${numbered[1]} = ${numbered[2]}`);
    if (end === "}") blocks.pop();
    if (end === "{") {
      const [kind, name] = statement.split(/\s+/);
      blocks.push({ kind, name: ["message", "enum", "service"].includes(kind) ? name : undefined });
    }
  }
  return lines;
}
