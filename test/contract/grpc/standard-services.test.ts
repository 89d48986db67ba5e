// The standard services of gRPC: health and reflection.
import { credentials } from '@grpc/grpc-js';
import { describe, expect, it } from 'vitest';
import { HealthClient } from '../../../src/wire/gen/grpc/health/v1/health.ts';
import { eventually } from '../../support/eventually.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';

describe('health', () => {
  it('lists the status of the server and of each service', async () => {
    const { address, server } = await serviceOfTest();
    const client = new HealthClient(address, credentials.createInsecure());
    const list = (): Promise<unknown> => new Promise((resolve) => client.list({}, (_, answer) => resolve(answer)));
    expect(await list()).toMatchObject({ statuses: { '': { status: 1 }, 'graveyar.v1.EventStore': { status: 1 } } });
    server.setServing(false);
    expect(await list()).toMatchObject({ statuses: { '': { status: 2 }, 'graveyar.v1.EventStore': { status: 2 } } });
    client.close();
  });

  it('is SERVING while the server serves, can be watched, and its watches end with the server', async () => {
    const { address, server } = await serviceOfTest();
    const client = new HealthClient(address, credentials.createInsecure());
    const check = (name: string): Promise<number> =>
      new Promise((resolve, reject) => {
        client.check({ service: name }, (error, answer) => {
          if (error === null) resolve(answer.status);
          else reject(error);
        });
      });
    expect(await check('')).toBe(1);
    expect(await check('graveyar.v1.EventStore')).toBe(1);
    const seen: number[] = [];
    const unknown: number[] = [];
    let ended = 0;
    for (const [name, statuses] of [
      ['graveyar.v1.EventStore', seen],
      ['none', unknown],
    ] as const) {
      const watch = client.watch({ service: name });
      watch.on('data', ({ status }: { status: number }) => statuses.push(status));
      watch.on('error', ({ code }: { code: number }) => {
        expect(code).toBe(14);
        ended++;
      });
    }
    await eventually('the first states', () => seen.length === 1 && unknown.length === 1);
    server.setServing(false);
    expect(await check('')).toBe(2);
    server.setServing(true);
    await eventually('every change to be seen', () => seen.length === 3);
    await server.stop(2_000);
    expect(seen.slice(0, 3)).toEqual([1, 2, 1]);
    expect(unknown).toEqual([3]);
    await eventually('the watches to end', () => ended === 2);
    client.close();
  });
});

describe('reflection', () => {
  it.each(['v1', 'v1alpha'])('%s lists and describes the services', async (version) => {
    const { raw } = await serviceOfTest();
    const ask = (question: Buffer): Promise<string> =>
      new Promise((resolve, reject) => {
        const call = raw().client.makeBidiStreamRequest(
          `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
          (bytes: Buffer) => bytes,
          (bytes: Buffer) => bytes,
        );
        call.on('data', (answer: Buffer) => {
          resolve(answer.toString('latin1'));
          call.end();
        });
        call.on('error', reject);
        call.write(question);
      });
    const services = await ask(Buffer.concat([Buffer.of(0x3a, 1), Buffer.from('*')]));
    expect(services).toContain('graveyar.v1.EventStore');
    expect(services).toContain('grpc.health.v1.Health');
    const symbol = Buffer.from('graveyar.v1.EventStore');
    const file = await ask(Buffer.concat([Buffer.of(0x22, symbol.length), symbol]));
    expect(file).toContain('AppendSession');
    expect(file).toContain('google/protobuf/timestamp.proto');
  });
});
