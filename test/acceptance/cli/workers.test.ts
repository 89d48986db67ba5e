// `graveyar serve --workers`: both ports for clients go through the threads, and a stop is clean.
import { describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

describe('a server with workers', () => {
  it('serves both ports, counts their calls, and stops cleanly', async () => {
    const directory = await temporaryDirectory();
    onTestFinished(directory.remove);
    const second = String((await freePorts(1))[0]);
    const flags = ['--workers', '2', '--kurrent-port', second];
    const server = await startServerProcess({ dataDirectory: directory.path, flags });
    onTestFinished(() => server.kill('SIGKILL'));
    expect(await server.serving).toMatchObject({ workers: 2 });
    for (const [firstRevision, address] of [server.address, `127.0.0.1:${second}`].entries()) {
      const client = new GraveyarClient(address);
      onTestFinished(() => client.close());
      expect(await client.append('s', [{ type: 't' }])).toMatchObject({ firstRevision });
    }
    const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
    expect(metrics).toMatch(/^graveyar_calls_total\{.*[Aa]ppend.*code="OK"\} 2$/m);
    expect(await server.stop()).toEqual({ code: EXIT.ok, signal: null });
    expect(server.log.filter(({ level }) => level === 'error' || level === 'fatal')).toEqual([]);
  });
});
