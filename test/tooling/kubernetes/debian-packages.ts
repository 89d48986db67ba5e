/**
 * Installs Debian packages, such as those that a node needs, if they are missing. Starts none of
 * their services.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';

/** Each package, and a file that shows that it is installed. */
const PACKAGES: Readonly<Record<string, string>> = {
  containerd: '/usr/bin/containerd',
  runc: '/usr/sbin/runc',
  'containernetworking-plugins': '/usr/lib/cni/ptp',
  iproute2: '/sbin/ip',
  iptables: '/usr/sbin/iptables',
  conntrack: '/usr/sbin/conntrack',
  openssl: '/usr/bin/openssl',
  'util-linux': '/usr/bin/unshare',
};

const INSTALL_MILLIS = 600_000;
/** While this script exists and exits with 101, installing a package starts no services. */
const SERVICE_POLICY = '/usr/sbin/policy-rc.d';

/** Throws, naming the missing packages, if they cannot be installed. */
export function ensureNodePackages(): void {
  const missing = Object.entries(PACKAGES).flatMap(([name, file]) => (existsSync(file) ? [] : [name]));
  installPackages('a Kubernetes node', missing);
}

/** Installs a container registry, a client for it and a builder. Throws if it cannot. */
export function ensureRegistryPackages(): void {
  const missing = ['docker-registry', 'skopeo', 'buildah'].filter((name) => !existsSync(`/usr/bin/${name}`));
  installPackages('a container registry', missing);
}

/** Installs the packages that `what` needs. Throws, naming them, if it cannot. */
export function installPackages(what: string, missing: readonly string[]): void {
  if (missing.length === 0) return;
  if (process.getuid?.() !== 0 || !existsSync('/usr/bin/apt-get')) {
    throw new Error(`${what} needs these Debian packages: ${missing.join(', ')}. Install them, or run this as root`);
  }
  console.log(`installing the packages of ${what}: ${missing.join(', ')}`);
  const ownPolicy = !existsSync(SERVICE_POLICY);
  if (ownPolicy) writeFileSync(SERVICE_POLICY, '#!/bin/sh\nexit 101\n', { mode: 0o755 });
  try {
    aptGet('update');
    // Another test may be installing.
    aptGet('install', '--option', 'DPkg::Lock::Timeout=300', '--yes', '--no-install-recommends', ...missing);
  } finally {
    if (ownPolicy) rmSync(SERVICE_POLICY, { force: true });
  }
}

function aptGet(...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync('apt-get', args, {
    encoding: 'utf8',
    timeout: INSTALL_MILLIS,
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
  });
  if (status !== 0) throw new Error(`apt-get ${args.join(' ')} failed:\n${stdout}\n${stderr}`);
}
