/**
 * Debian's nginx on loopback, for one test. It is installed if it is missing.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { installPackages } from '../../tooling/kubernetes/debian-packages.ts';
import { eventually } from '../eventually.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { testTls } from '../test-certificate.ts';

const NGINX = '/usr/sbin/nginx';

/** Starts it with this content of the `http` block, in which `/etc/nginx` has a certificate. */
export async function startNginx(http: string): Promise<void> {
  if (!existsSync(NGINX)) installPackages('the reverse proxy', ['nginx']);
  const { path, remove } = await temporaryDirectory();
  const buffers = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
  const configuration = `daemon off; master_process off; pid nginx.pid; error_log stderr crit; events {}
    http { access_log off; ${buffers.join(' ')} ${http.replaceAll('/etc/nginx', path)} }`;
  writeFileSync(join(path, 'tls.crt'), testTls.cert);
  writeFileSync(join(path, 'tls.key'), testTls.key);
  writeFileSync(join(path, 'nginx.conf'), configuration);
  const nginx = spawn(NGINX, ['-p', path, '-c', 'nginx.conf'], { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(nginx, 'exit');
  onTestFinished(async () => {
    nginx.kill('SIGKILL');
    await exited;
    await remove();
  });
  // It writes this file when it listens.
  await eventually('nginx', () => nginx.exitCode !== null || existsSync(join(path, 'nginx.pid')));
  if (nginx.exitCode !== null) throw new Error(`nginx did not start with:\n${configuration}`);
}
