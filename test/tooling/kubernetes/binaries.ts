/**
 * Provides the programs of the Kubernetes tests: etcd, Kubernetes, Helm and CoreDNS. By convention,
 * `KUBEBUILDER_ASSETS` names a folder with `etcd`, `kube-apiserver` and `kubectl`. Otherwise etcd
 * is unpacked from Debian's package and the others are downloaded or built, once, into a cache.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { condaPrograms } from './conda-programs.ts';
import { buildPrograms, cacheDirectory } from './go-programs.ts';
import type { GoModule } from './go-programs.ts';
import { COREDNS_VERSION } from './versions.ts';

/** The paths of the programs for an API server. */
export interface ApiServerPrograms {
  readonly etcd: string;
  readonly apiServer: string;
  readonly kubectl: string;
}

/** The paths of the programs for a node and its complete control plane. */
export interface KubernetesPrograms extends ApiServerPrograms {
  readonly controllerManager: string;
  readonly scheduler: string;
  readonly kubelet: string;
  readonly kubeProxy: string;
}

/** Leaves out the symbols, which makes linking faster. */
const STRIPPED = '-s -w';

export const COREDNS: GoModule = {
  name: 'coredns',
  version: COREDNS_VERSION,
  packages: '.',
  programs: ['coredns'],
  ldflags: STRIPPED,
};

/**
 * The pause program, which holds a pod's namespaces. It is our own, because no registry provides
 * the usual image.
 */
export const PAUSE: GoModule = {
  name: 'pause',
  version: '1',
  packages: '.',
  programs: ['pause'],
  ldflags: STRIPPED,
};

/**
 * The programs in `KUBEBUILDER_ASSETS`, or downloaded ones. Throws if that folder lacks a program.
 */
export async function apiServerPrograms(): Promise<ApiServerPrograms> {
  const assets = process.env['KUBEBUILDER_ASSETS'];
  if (assets === undefined || assets === '') return kubernetesPrograms();
  const found = (program: string): string => {
    const path = join(assets, program);
    if (!existsSync(path)) throw new Error(`KUBEBUILDER_ASSETS is ${assets}, which has no ${program}`);
    return path;
  };
  return { etcd: found('etcd'), apiServer: found('kube-apiserver'), kubectl: found('kubectl') };
}

/** All programs of Kubernetes, and etcd. Downloads them if necessary. */
export async function kubernetesPrograms(): Promise<KubernetesPrograms> {
  const etcd = etcdProgram();
  const folder = await condaPrograms('kubernetes');
  return {
    etcd,
    apiServer: join(folder, 'kube-apiserver'),
    kubectl: join(folder, 'kubectl'),
    controllerManager: join(folder, 'kube-controller-manager'),
    scheduler: join(folder, 'kube-scheduler'),
    kubelet: join(folder, 'kubelet'),
    kubeProxy: join(folder, 'kube-proxy'),
  };
}

/** The path of Helm. Downloads it if necessary. */
export async function helmProgram(): Promise<string> {
  return join(await condaPrograms('kubernetes-helm'), 'helm');
}

/** The path of the pause program. Builds it if necessary. */
export async function pauseProgram(): Promise<string> {
  return join(await buildPrograms(PAUSE), 'pause');
}

/** The path of CoreDNS. Builds it if necessary. */
export async function corednsProgram(): Promise<string> {
  return join(await buildPrograms(COREDNS), 'coredns');
}

/**
 * The installed etcd, or the one from Debian's package, which is downloaded and unpacked. It is not
 * installed: that needs root, and would start a service.
 */
function etcdProgram(): string {
  const installed = '/usr/bin/etcd';
  if (existsSync(installed)) return installed;
  const target = join(cacheDirectory(), 'etcd');
  const program = join(target, 'usr', 'bin', 'etcd');
  if (existsSync(program)) return program;
  const partial = `${target}.partial-${process.pid}`;
  mkdirSync(partial, { recursive: true });
  try {
    console.log(`unpacking etcd from Debian's package into ${target}, once`);
    fetchPackage('etcd-server', partial);
    const [archive = ''] = readdirSync(partial);
    run('dpkg-deb', ['--extract', join(partial, archive), join(partial, 'root')]);
    rmSync(target, { recursive: true, force: true });
    renameSync(join(partial, 'root'), target);
  } catch (error) {
    throw new Error(`the Kubernetes tests need etcd in /usr/bin or KUBEBUILDER_ASSETS: ${(error as Error).message}`, {
      cause: error,
    });
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return program;
}

function fetchPackage(name: string, directory: string): void {
  const download = (): void => run('apt-get', ['download', name], directory);
  try {
    download();
  } catch {
    // The package lists may be missing or outdated.
    run('apt-get', ['update']);
    download();
  }
}

function run(command: string, args: readonly string[], directory?: string): void {
  const { status, error, stderr } = spawnSync(command, args, { cwd: directory, encoding: 'utf8', timeout: 300_000 });
  if (status === 0) return;
  throw new Error(`${command} ${args.join(' ')} failed: ${error?.message ?? stderr}`);
}
