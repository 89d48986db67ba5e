// The names of receivers are resolved without the thread pool, here by a name server on loopback.
import { createSocket } from 'node:dgram';
import { once, setMaxListeners } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { lookUp } from '../../../src/jobs/webhooks/look-up.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('uses the hosts file and search domains, while other look-ups get no answer', async () => {
  const server = createSocket('udp4', (query, { port }) => {
    if (query.includes('silent')) return;
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const isAlias = question.includes('\x05alias\0\0\x05');
    const isKnown =
      isAlias || question.includes('\x05alias\0\0\x01') || question.includes('\x03crm\x04shop\x04test\0\0\x01');
    const head = Buffer.of(...query.subarray(0, 2), 0x81, 0x80, 0, 1, 0, Number(isKnown), 0, 0, 0, 0);
    const record = isAlias ? 'c00c00050001000000000003016100' : 'c00c000100010000000000047f000007';
    const answer = Buffer.from(isKnown ? record : '', 'hex');
    server.send([head, question, answer], port, '127.0.0.1');
  });
  await once(server.bind(0, '127.0.0.1'), 'listening');
  const { path, remove } = await temporaryDirectory();
  onTestFinished(() => remove().then(() => void server.close()));
  const sources = { directory: path, servers: [`127.0.0.1:${server.address().port}`] };
  const stop = new AbortController();
  setMaxListeners(0, stop.signal);
  const find = (name: string) => lookUp(name, sources, stop.signal);
  const silent = Promise.allSettled(Array.from({ length: 20 }, (_, n) => find(`silent${n}.test`)));

  await writeFile(`${path}/hosts`, '127.0.0.8 other Listed # crm\n');
  await writeFile(`${path}/resolv.conf`, 'search other.test shop.test test\n');
  expect(await find('listed')).toEqual(['127.0.0.8']);
  for (const name of ['crm', 'crm.shop', 'crm.shop.test.']) expect(await find(name)).toEqual(['127.0.0.7']);
  await expect(find('crm.')).rejects.toThrow('cannot be resolved');
  const aliases: string[] = [];
  for (const name of ['crm', 'alias']) await lookUp(name, sources, stop.signal, () => void aliases.push(name));
  expect(aliases).toEqual(['alias']);
  stop.abort();
  expect(new Set((await silent).map(({ status }) => status))).toEqual(new Set(['rejected']));
});
