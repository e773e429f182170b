// Functions without effects, of `etcd-ts/client`, `/embed` and `/proto`.

const attempt = (call) => {
  try {
    return call();
  } catch (error) {
    return error;
  }
};

export function* pureCalls({ client, embed, proto }, release) {
  yield* messages(client);
  yield* codecs(proto);
  yield* settings(embed);
  if (release === "4bf73d9") yield* firstRelease(embed);
  else yield* later(client, embed, proto);
}

function* messages(client) {
  const { compare, op } = client;
  yield [
    "client errors",
    [
      new client.CallFailure(14, "gone", true),
      new client.EtcdError(5, "not there"),
      new client.WatchCanceledError(11, "compacted", 7),
      client.statusText(14, "gone"),
    ],
  ];
  yield [
    "client endpoints",
    ["127.0.0.1:2379", "http://h:1", "unix:///tmp/s"].map((endpoint) => {
      const target = client.parseEndpoint(endpoint);
      return [target, client.describeTarget(target)];
    }),
  ];
  yield [
    "client ranges",
    [
      client.prefixEnd(Buffer.from("a")),
      client.rangeOf("a", { prefix: true }),
      client.rangeOf("a", { fromKey: true }),
      client.rangeOf("a", { rangeEnd: "c" }),
    ],
  ];
  const requests = {
    get: client.rangeRequest("a", { prefix: true, limit: 2, sort: { by: "mod", order: "descend" } }),
    put: client.putRequest("a", "1", { lease: 5n, prevKv: true }),
    delete: client.deleteRequest("a", { prefix: true }),
    txn: client.txnRequest({
      compare: [compare.value("a", "=", "1"), compare.version("a", ">", 0), compare.modRevision("a", "<", 9)],
      success: [op.put("a", "2"), op.get("a"), op.delete("b"), op.txn({ success: [op.get("c")] })],
    }),
  };
  yield ["client requests", requests];
  yield [
    "client encoded requests",
    [
      client.encodeRange(requests.get),
      client.encodePut(requests.put),
      client.encodeDelete(requests.delete),
      client.encodeTxn(requests.txn),
    ],
  ];
}

/** Takes the bytes that an encoder writes, as the writer of the package does. */
function* codecs(proto) {
  const { Compare, ConfChange, ConfChangeSingle, ConfChangeV2, ConfState, DeleteRangeRequest, Entry } = proto;
  const { HardState, KeyValue, PutHead, PutRequest, RaftMessage, RangeRequest, ResponseHeader, Snapshot } =
    proto;
  const entry = new Entry(2, 7, proto.EntryType.Normal, Buffer.from("x"));
  const state = new ConfState([1n, 2n], [3n]);
  yield [
    "proto messages",
    [
      [new Compare(), new ConfChange(1n, 0, 2n), new ConfChangeV2(0, [new ConfChangeSingle(0, 3n)]), state],
      [
        new DeleteRangeRequest(),
        entry,
        new HardState(1, 2n, 3),
        new KeyValue(),
        new PutHead(),
        new PutRequest(),
      ],
      [
        new RaftMessage(),
        new RangeRequest(),
        new ResponseHeader(),
        new Snapshot(9, 2, state),
        new proto.TxnRequest(),
      ],
      proto.entrySize(entry),
    ],
  ];
  const bytes = Buffer.from("0a0161120162", "hex");
  yield [
    "proto decoded requests",
    [
      proto.decodePutRequest(bytes),
      proto.decodePutHead(bytes, 0, bytes.length, new PutHead()),
      proto.decodeRangeRequest(bytes),
      proto.decodeDeleteRangeRequest(bytes),
      proto.decodeKeyValue(Buffer.from("0a0161100118022803", "hex")),
      proto.decodeTxnRequest(Buffer.from("12060a040a026b31", "hex")),
      proto.withoutMisreadFields(proto.rpcpb.PutRequestSchema, bytes),
    ],
  ];
  const number = Buffer.from("0801", "hex");
  yield [
    "proto decoded raft",
    [
      proto.decodeEntry(Buffer.from("10021807", "hex")),
      proto.decodeHardState(Buffer.from("080110021803", "hex")),
      proto.decodeConfState(number),
      proto.decodeConfChange(number),
      proto.decodeConfChangeV2(number),
      proto.decodeMessage(Buffer.from("080310011802", "hex")),
      proto.decodeSnapshot(Buffer.from("0a0178", "hex")),
    ],
  ];
  // The encoders write through a writer of the package, which it does not export.
  const encoders = Object.keys(proto).filter((name) => /^(encode|write)/.test(name));
  yield ["proto encoders", encoders.every((name) => typeof proto[name] === "function")];
}

function* settings(embed) {
  const config = embed.defaultConfig();
  yield ["embed defaults", config];
  yield [
    "embed checked",
    [
      embed.checkConfig(config),
      attempt(() => embed.checkConfig({ ...config, electionTimeoutMs: 100 })),
      attempt(() => embed.checkConfig({ ...config, listenClientUrls: ["http://host:1"] })),
      attempt(() => embed.checkConfig({ ...config, featureGates: { Other: true } })),
      new embed.ConfigError("wrong"),
    ],
  ];
  yield ["embed folders", [embed.dataDirOf(config), embed.walDirOf({ ...config, dataDir: "d" })]];
  yield [
    "embed gates",
    [
      embed.effectiveGates(config),
      embed.featureList(config),
      embed.featureEnabled(config, "LeaseCheckpoint"),
    ],
  ];
  yield [
    "embed URLs",
    [
      embed.parseMemberUrl("http://127.0.0.1:2379"),
      embed.parseMemberUrls("http://b:2,http://a:1,http://b:2"),
      attempt(() => embed.parseMemberUrl("ftp://a:1")),
      attempt(() => embed.checkBindUrls(["http://example.com:1"])),
      embed.emptyHostProblem(["http://:1"]),
    ],
  ];
  const lines = [];
  const sink = { write: (line) => lines.push(line) };
  const logger = new embed.ZapShapedLogger("info", "json", sink);
  logger.debug("not this");
  logger.warn("this", { n: 1n, bytes: Buffer.from("b"), error: new Error("why") });
  yield ["embed logger", lines.map((line) => ({ ...JSON.parse(line), ts: "", caller: "" }))];
  const written = embed.createLogger({ logLevel: "error", logFormat: "json", logOutputs: ["stderr"] });
  yield ["embed createLogger", [written.isEnabled("error"), written.isEnabled("info")]];
}

/** What only the first release had, or had in another form. */
function* firstRelease(embed) {
  const config = embed.defaultConfig();
  yield ["embed requestTimeoutMs", embed.requestTimeoutMs(config)];
  yield [
    "embed parseInitialCluster",
    [
      embed.parseInitialCluster("b=http://h:1, a=http://h:2,b=http://h:3"),
      attempt(() => embed.parseInitialCluster("a")),
    ],
  ];
  yield [
    "embed checkInitialCluster",
    [
      embed.checkInitialCluster(config),
      attempt(() => embed.checkInitialCluster({ ...config, name: "other" })),
      attempt(() => embed.checkInitialCluster({ ...config, initialAdvertisePeerUrls: ["http://h:1"] })),
    ],
  ];
}

function* later(client, embed, proto) {
  const empty = new Uint8Array();
  yield [
    "client decoded",
    [
      client.decodeDeleteResponse(empty),
      client.decodeGetResponse(empty),
      client.decodePutResponse(empty),
      client.decodeTxnResponse(empty),
      client.utf8Text(Buffer.from("é")),
      client.keepaliveOfFlag(1000),
      client.connectionOptions({ host: "h", port: 1 }, {}),
    ],
  ];
  yield ["client connector", client.rpcConnector()];
  yield [
    "embed completeConfig",
    [
      embed.completeConfig({ name: "m" }).initialCluster,
      attempt(() => embed.completeConfig({ other: 1 })),
      embed.localAddressOf(embed.defaultConfig()),
      embed.logFiles(["stderr", "/var/log/etcd.log"]),
      embed.isSecure(embed.parseMemberUrl("https://h:1")),
      new embed.OfflineError("wrong"),
    ],
  ];
  const state = new proto.ConfState([1n, 2n], [3n]);
  const request = proto.wrapRequest(
    1,
    2,
    proto.encodeCaller("u", 3),
    proto.Operation.Put,
    Buffer.from("k"),
    0,
    1,
  );
  const parsed = new proto.ParsedRequest();
  proto.parseRequest(request, parsed);
  yield [
    "proto later",
    [
      proto.confStateJson(state),
      proto.parseConfState(proto.confStateJson(state)),
      proto.headerMessage(new proto.ResponseHeader()),
      proto.keyValueMessage(new proto.KeyValue()),
      proto.messageBytes(proto.rpcpb.PutRequestSchema, { key: Buffer.from("k") }),
      proto.messageTooLarge(9, 8),
      request,
      parsed,
      typeof proto.EntryOutcome,
    ],
  ];
}
