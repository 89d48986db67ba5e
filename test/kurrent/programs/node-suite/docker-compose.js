// Replaces the package `docker-compose` in the tests of the Node SDK: it starts one of our servers
// for each database service of the compose file. SERVER_MAIN and CERTIFICATES are paths.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { cpSync, readFileSync } = require('node:fs');
const { join } = require('node:path');
const getPort = require('get-port');

const { SERVER_MAIN, CERTIFICATES, NODE_COMPILE_CACHE } = process.env;
const TLS = Object.entries({ certificate: 'tls.crt', key: 'tls.key', authority: 'ca.crt' }).flatMap(([flag, file]) => [
  `--tls-${flag}`,
  join(CERTIFICATES, 'node-1', file),
]);
const DONE = { exitCode: 0 };
/** Keyed by the directory of their compose file. */
const clusters = new Map();

async function membersOf(cwd) {
  const { services } = JSON.parse(readFileSync(join(cwd, 'docker-compose.yaml'), 'utf8'));
  const isSecure = 'cert-gen' in services;
  const members = [];
  for (const [name, { ports }] of Object.entries(services))
    if (ports !== undefined) members.push({ name, port: parseInt(ports[0]), peer: await getPort(), isSecure });
  cpSync(join(CERTIFICATES, 'ca.crt'), join(cwd, 'certs/ca/ca.crt'));
  for (const user of ['admin', 'invalid'])
    for (const kind of ['crt', 'key'])
      cpSync(join(CERTIFICATES, user, `tls.${kind}`), join(cwd, `certs/user-${user}/user-${user}.${kind}`));
  return members;
}

function start(cwd, member, members) {
  const { name, port, isSecure } = member;
  const flags = ['--data-directory', join(cwd, name), '--port', port, '--metrics-port', 0, '--log-format', 'json'];
  if (isSecure) flags.push('--authentication', ...TLS);
  if (members.length > 1) {
    const peers = members.map((other) => `${other.name}=127.0.0.1:${other.peer}`).join();
    flags.push('--name', name, '--initial-members', peers, '--advertise-client', `localhost:${port}`);
  }
  const env = { NODE_COMPILE_CACHE, ...(isSecure ? { GRAVEYAR_ADMIN_PASSWORD: 'changeit' } : {}) };
  member.server = spawn(process.execPath, [SERVER_MAIN, 'serve', ...flags], { env });
  member.exited = once(member.server, 'exit');
  return new Promise((resolve, reject) => {
    let log = '';
    member.server.stderr.on('data', (text) => (log += text).includes('"ready"') && resolve());
    member.exited.then(() => reject({ err: log }));
  });
}

async function stop(member, signal) {
  member.server?.kill(signal);
  await member.exited;
  member.server = undefined;
  return DONE;
}

exports.upAll = async ({ cwd }) => {
  if (!clusters.has(cwd)) clusters.set(cwd, await membersOf(cwd));
  const members = clusters.get(cwd);
  await Promise.all(members.map((member) => member.server ?? start(cwd, member, members)));
  return DONE;
};

exports.stopOne = (name, { cwd }) =>
  stop(
    clusters.get(cwd).find((member) => member.name === name),
    'SIGTERM',
  );

exports.down = async ({ cwd }) => {
  await Promise.all((clusters.get(cwd) ?? []).map((member) => stop(member, 'SIGKILL')));
  clusters.delete(cwd);
  return DONE;
};

// The tests run curl to wait for health and a leader. `upAll` has waited for both.
exports.exec = async () => ({ ...DONE, out: JSON.stringify({ members: [{ state: 'Leader' }] }) });
