// Looks up the descriptor of any gRPC method by a short name, such as `KV.Range` or `Health.Check`, for tests
// and scenarios that name methods as strings.

import type {
  DescMethod,
  DescMethodBiDiStreaming,
  DescMethodServerStreaming,
  DescService,
} from "@bufbuild/protobuf";
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from "../../src/proto/gen/etcdserverpb/rpc_pb.js";
import { Clients } from "../../src/proto/gen/etcdtspb/clients_pb.js";
import { Timeline } from "../../src/proto/gen/etcdtspb/timeline_pb.js";
import { Health } from "../../src/proto/gen/grpc/health/v1/health_pb.js";
import { ServerReflection } from "../../src/proto/gen/grpc/reflection/v1/reflection_pb.js";
import { ServerReflection as ServerReflectionAlpha } from "../../src/proto/gen/grpc/reflection/v1alpha/reflection_pb.js";
import { Election } from "../../src/proto/gen/v3electionpb/v3election_pb.js";
import { Lock } from "../../src/proto/gen/v3lockpb/v3lock_pb.js";

const services = new Map<string, DescService>([
  ["KV", KV],
  ["Watch", Watch],
  ["Lease", Lease],
  ["Cluster", Cluster],
  ["Maintenance", Maintenance],
  ["Auth", Auth],
  ["Clients", Clients],
  ["Timeline", Timeline],
  ["Lock", Lock],
  ["Election", Election],
  ["Health", Health],
  ["ReflectionV1", ServerReflection],
  ["ReflectionV1Alpha", ServerReflectionAlpha],
]);

/** @param name `Service.Method`; throws when there is none of that name */
export function findMethod(name: string): DescMethod {
  const [service, method] = name.split(".");
  const found = services.get(service)?.methods.find((candidate) => candidate.name === method);
  if (found === undefined) throw new Error(`no method ${name}`);
  return found;
}

export function findBidi(name: string): DescMethodBiDiStreaming {
  const method = findMethod(name);
  if (isBidi(method)) return method;
  throw new Error(`${name} is not a stream in both directions`);
}

export function findServerStream(name: string): DescMethodServerStreaming {
  const method = findMethod(name);
  if (isServerStream(method)) return method;
  throw new Error(`${name} is not a server stream`);
}

function isBidi(method: DescMethod): method is DescMethodBiDiStreaming {
  return method.methodKind === "bidi_streaming";
}

function isServerStream(method: DescMethod): method is DescMethodServerStreaming {
  return method.methodKind === "server_streaming";
}
