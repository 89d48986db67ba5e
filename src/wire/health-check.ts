/**
 * Asks a server for its health, by gRPC's standard service. The call carries no credentials.
 */
import { Metadata } from '@grpc/grpc-js';
import type { Client } from '@grpc/grpc-js';
import { HealthCheckResponse_ServingStatus as Serving, HealthService } from './gen/grpc/health/v1/health.ts';
import { callOnce } from './unary-call.ts';

/** Whether `service` is served; '' means the whole server. Rejects like {@link callOnce}. */
export async function isServing(
  client: Client,
  service: string,
  deadline: number,
  signal?: AbortSignal,
): Promise<boolean> {
  const { path, requestSerialize, responseDeserialize } = HealthService.check;
  const answer = await callOnce(client, path, requestSerialize({ service }), new Metadata(), deadline, signal);
  return responseDeserialize(answer).status === Serving.SERVING;
}
