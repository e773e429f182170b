// gRPC server reflection, v1 and v1alpha (grpc/doc/server-reflection.md). Tools such as grpcurl use it to
// discover the server's services and messages. The responses are built from the descriptors in the generated
// protobuf types.

import { create, type DescFile, toBinary } from "@bufbuild/protobuf";
import { nestedTypes } from "@bufbuild/protobuf/reflect";
import { FileDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import {
  electionpb,
  healthpb,
  lockpb,
  messageBytes,
  reflectionalphapb,
  reflectionpb,
  rpcpb,
  StatusCode,
} from "#proto";
import type { CallObserver } from "#rpc";
import { decodeMessage, type StreamCall } from "./call.js";

/** Files whose services are offered. */
const SERVED: readonly DescFile[] = [
  rpcpb.file_etcdserverpb_rpc,
  lockpb.file_v3lockpb_v3lock,
  electionpb.file_v3electionpb_v3election,
  healthpb.file_grpc_health_v1_health,
  reflectionpb.file_grpc_reflection_v1_reflection,
  reflectionalphapb.file_grpc_reflection_v1alpha_reflection,
];

/** Returns the files followed by everything that they import, without duplicates. */
function withDependencies(files: readonly DescFile[]): readonly DescFile[] {
  const all = new Set(files);
  // Iterating over a Set also visits the elements that are added meanwhile.
  for (const file of all) for (const dependency of file.dependencies) all.add(dependency);
  return [...all];
}

/** Whether the file declares a service, method, message, field or enum of this full name. */
function declares(file: DescFile, symbol: string): boolean {
  return [...nestedTypes(file)].some((type) => {
    const parts = type.kind === "service" ? type.methods : type.kind === "message" ? type.fields : [];
    return type.typeName === symbol || parts.some(({ name }) => `${type.typeName}.${name}` === symbol);
  });
}

type MessageResponse = reflectionpb.ServerReflectionResponse["messageResponse"];

function notFound(what: string): MessageResponse {
  const error = { errorCode: StatusCode.NotFound, errorMessage: what };
  return { case: "errorResponse", value: create(reflectionpb.ErrorResponseSchema, error) };
}

function filesResponse(isWanted: (file: DescFile) => boolean, what: string): MessageResponse {
  const file = withDependencies(SERVED).find(isWanted);
  if (file === undefined) return notFound(what);
  const fileDescriptorProto = withDependencies([file]).map(({ proto }) =>
    toBinary(FileDescriptorProtoSchema, proto),
  );
  return {
    case: "fileDescriptorResponse",
    value: create(reflectionpb.FileDescriptorResponseSchema, { fileDescriptorProto }),
  };
}

function responseTo({ messageRequest: wanted }: reflectionpb.ServerReflectionRequest): MessageResponse {
  switch (wanted.case) {
    case "fileByFilename":
      return filesResponse(({ proto }) => proto.name === wanted.value, `File not found: ${wanted.value}`);
    case "fileContainingSymbol":
      return filesResponse((file) => declares(file, wanted.value), `Symbol not found: ${wanted.value}`);
    case "listServices": {
      const names = SERVED.flatMap(({ services }) => services.map(({ typeName }) => typeName)).sort();
      const service = names.map((name) => create(reflectionpb.ServiceResponseSchema, { name }));
      return {
        case: "listServicesResponse",
        value: create(reflectionpb.ListServiceResponseSchema, { service }),
      };
    }
    default:
      // proto3 schemas have no extensions of their own.
      return notFound("Extension not found");
  }
}

/** One ServerReflectionInfo stream. Both versions have the same fields, so one codec serves both. */
export function reflect(call: StreamCall): CallObserver {
  const onMessage = (message: Uint8Array): void => {
    const request = decodeMessage(reflectionpb.ServerReflectionRequestSchema, message);
    const response = messageBytes(reflectionpb.ServerReflectionResponseSchema, {
      validHost: request.host,
      originalRequest: request,
      messageResponse: responseTo(request),
    });
    call.send(response);
  };
  return { onMessage, onHalfClose: () => call.end() };
}
