// The image's stages and health check, and the builders' command lines. No container runs here.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const dockerfile = readFileSync(join(ROOT, 'Dockerfile'), 'utf8').replaceAll('\\\n', '');

const node = (args: string[], env: Record<string, string>) =>
  promisify(execFile)(process.execPath, args, { env, cwd: ROOT });

it('the health check follows /readyz, and uses no proxy', async () => {
  let status = 200;
  // The server is also the proxy, and as such refuses everything.
  await using server = createServer(({ url }, response) => response.writeHead(url === '/readyz' ? status : 502).end());
  server.on('connect', (_, socket) => socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const port = String((server.address() as AddressInfo).port);
  const [, command = ''] = /^HEALTHCHECK .* CMD (.*)$/m.exec(dockerfile) ?? [];
  const args = (JSON.parse(command.replace('4001', port)) as string[]).slice(1);
  const check = () => node(args, { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: `http://127.0.0.1:${port}` });
  await check();
  status = 503;
  await expect(check()).rejects.toMatchObject({ code: 1 });
});

it('runs Node in no emulated stage, and so needs the same packages on each platform', () => {
  const stages = dockerfile.split(/^FROM /m).filter((stage) => /^RUN (.*(&& |\$\())?(node|npm) /m.test(stage));
  expect(new Set(stages.map((stage) => stage.split(' ', 1)[0]))).toEqual(
    new Set(['--platform=${BUILDPLATFORM:-linux/amd64}']),
  );
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as Record<string, object>;
  expect(Object.values(packages ?? {}).filter((entry: object) => 'cpu' in entry && !('dev' in entry))).toEqual([]);
});

it.each([
  ['amd64', 'linux-x64'],
  ['', 'linux-x64'],
  ['arm64', 'linux-arm64'],
  ['s390x', null],
])('keeps the binaries for the target %s, or fails without them', async (TARGETARCH, kept) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const prebuilds = join(path, 'node_modules/rocksdb-native/prebuilds');
  for (const name of ['linux-x64', 'linux-arm64', 'darwin-arm64'])
    mkdirSync(join(prebuilds, name), { recursive: true });
  const [, prune = ''] = /^ARG TARGETARCH\nRUN npm ci .*?&& (.*)$/m.exec(dockerfile) ?? [];
  const pruned = promisify(execFile)('sh', ['-c', prune], { cwd: path, env: { ...process.env, TARGETARCH } });
  if (kept === null) await expect(pruned).rejects.toMatchObject({ code: 1 });
  else expect(await pruned.then(() => readdirSync(prebuilds))).toEqual([kept]);
});

it.each([
  ['docker', /linux\/amd64,linux\/arm64 --output type=oci,dest=\S+\.oci\.tar.*type=docker,dest=\S+\.docker\.tar/s],
  ['buildah', /oci-archive:\S+\.oci\.tar.*docker-archive:\S+\.docker\.tar/s],
])('a release asks %s for an OCI archive, and for one that any Docker loads', async (builder, outputs) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const bill = JSON.stringify({ metadata: { component: {} }, components: [], dependencies: [] });
  for (const name of [builder, 'helm', 'npm'])
    writeFileSync(join(path, name), `#!/bin/sh\necho '${bill}'\n`, { mode: 0o755 });
  const { stdout } = await node(['src/build/release.ts', '--to', join(path, 'release')], { PATH: path });
  expect(stdout).toMatch(outputs);
});
