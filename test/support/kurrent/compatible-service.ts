/**
 * A server with the compatible API.
 */
import type { GrpcServerOptions } from '../../../src/grpc/grpc-server.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import type { GrpcService } from '../grpc/grpc-service.ts';
import { serviceOfTest } from '../grpc/service-of-test.ts';

/** Starts a server, which stops with the test. */
export function compatibleService(options: Partial<GrpcServerOptions> = {}): Promise<GrpcService> {
  return serviceOfTest({ more: kurrentMethods, ...options });
}
