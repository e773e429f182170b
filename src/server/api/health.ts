// The standard gRPC health service (grpc.health.v1), which load balancers and clients use to choose a member.
// The whole server is one service, named "". Its status is SERVING, except while the server stops, while its
// disk is too far behind, and, with the feature gate StopGRPCServiceOnDefrag, during a defragmentation.

import type { Logger } from "#base";
import { ErrStopped, healthpb, messageBytes, StatusCode } from "#proto";
import type { CallObserver } from "#rpc";
import { decodeMessage, failWith, type StreamCall, type UnaryCall } from "./call.js";

export class HealthService {
  private isEnabled = false;
  private isOverrun = false;
  private serving = false;
  /** Open calls of `watch`, with the service that each asks about. */
  private readonly watchers = new Map<StreamCall, string>();

  constructor(private readonly logger: Logger) {}

  setServing(isEnabled: boolean): void {
    this.isEnabled = isEnabled;
    this.update();
  }

  /** @param isOverrun see `ReplicaHealth.isOverrun` */
  setOverrun(isOverrun: boolean): void {
    this.isOverrun = isOverrun;
    this.update();
  }

  private update(): void {
    const serving = this.isEnabled && !this.isOverrun;
    if (serving === this.serving) return;
    this.serving = serving;
    const status = serving ? "SERVING" : "NOT_SERVING";
    this.logger.info("grpc service status changed", { service: "", status });
    for (const [call, service] of this.watchers) if (service === "") call.send(encode(this.status));
  }

  check(call: UnaryCall, message: Uint8Array): void {
    const { service } = decodeMessage(healthpb.HealthCheckRequestSchema, message);
    if (service !== "") return call.fail(StatusCode.NotFound, "unknown service");
    call.reply(encode(this.status));
  }

  list(call: UnaryCall, message: Uint8Array): void {
    decodeMessage(healthpb.HealthListRequestSchema, message);
    const statuses = { "": { status: this.status } };
    call.reply(messageBytes(healthpb.HealthListResponseSchema, { statuses }));
  }

  watch(call: StreamCall, message: Uint8Array): CallObserver {
    const { service } = decodeMessage(healthpb.HealthCheckRequestSchema, message);
    const { SERVICE_UNKNOWN } = healthpb.HealthCheckResponse_ServingStatus;
    this.watchers.set(call, service);
    call.send(encode(service === "" ? this.status : SERVICE_UNKNOWN));
    return { onCancel: () => this.watchers.delete(call) };
  }

  /** Fails every open `watch` call, because the server is stopping. */
  endAll(): void {
    const calls = [...this.watchers.keys()];
    this.watchers.clear();
    for (const call of calls) failWith(call, ErrStopped);
  }

  private get status(): healthpb.HealthCheckResponse_ServingStatus {
    return this.serving
      ? healthpb.HealthCheckResponse_ServingStatus.SERVING
      : healthpb.HealthCheckResponse_ServingStatus.NOT_SERVING;
  }
}

function encode(status: healthpb.HealthCheckResponse_ServingStatus): Uint8Array {
  return messageBytes(healthpb.HealthCheckResponseSchema, { status });
}
