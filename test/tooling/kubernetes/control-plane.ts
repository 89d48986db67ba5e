/**
 * A real Kubernetes API server with etcd, on free ports of one address, and optionally the
 * controller manager and the scheduler. It has its own certificates and directory.
 * {@link ControlPlane.stop} removes everything, and the kernel ends its processes with this one.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { apiServerPrograms, kubernetesPrograms } from './binaries.ts';
import type { ApiServerPrograms } from './binaries.ts';
import { CertificateAuthority } from './certificates.ts';
import { Daemon } from './daemon.ts';
import { KubernetesApi } from './kubernetes-api.ts';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';

export interface ControlPlaneOptions {
  /**
   * Run the controller manager, for example for StatefulSets and garbage collection. Default:
   * false.
   */
  readonly controllers?: boolean;
  /** Run the scheduler, which assigns pods to nodes. Default: false. */
  readonly scheduler?: boolean;
  /** The address to listen on. Default: loopback. */
  readonly address?: string;
  /** Additional arguments of the API server. They override the others. */
  readonly apiServerArguments?: readonly string[];
}

/** The address range of Services. The API server has the first address. */
export const SERVICE_RANGE = '10.96.0.0/16';
export const API_SERVICE_ADDRESS = '10.96.0.1';
/** The address range of pods. */
export const POD_RANGE = '10.244.0.0/24';

const LOOPBACK = '127.0.0.1';
/**
 * A file system in memory, if available. etcd waits for every sync, which takes seconds on a busy
 * disk.
 */
const MEMORY = '/dev/shm';
const ETCD_PREFIX = 'graveyar-etcd-';
const START_ATTEMPTS = 3;
const KUBECTL_MILLIS = 60_000;

/**
 * Starts a control plane. Resolves when the API server is ready. The first call may build the
 * programs, which takes minutes.
 */
export async function startControlPlane(options: ControlPlaneOptions = {}): Promise<ControlPlane> {
  const full = options.controllers === true || options.scheduler === true;
  const programs: ApiServerPrograms = full ? await kubernetesPrograms() : await apiServerPrograms();
  for (let attempt = 1; ; attempt++) {
    const directory = await mkdtemp(join(tmpdir(), 'graveyar-kubernetes-'));
    const [etcdPort, peerPort, port] = await freePorts(3);
    const plane = new ControlPlane(directory, programs, options, [etcdPort ?? 0, peerPort ?? 0, port ?? 0]);
    try {
      await plane.start();
      return plane;
    } catch (error) {
      await plane.stop();
      // Another process may have taken a port in the meantime.
      if (attempt === START_ATTEMPTS || !/address already in use/.test((error as Error).message)) throw error;
    }
  }
}

/** A running control plane. Use {@link startControlPlane} to create one. */
export class ControlPlane {
  /** The directory of its certificates and logs. */
  readonly directory: string;
  readonly authority: CertificateAuthority;
  /** The URL of the API server, `https://address:port`. */
  readonly url: string;
  /** The kubeconfig file of an administrator with all rights. */
  readonly kubeconfig: string;
  /** A client with the rights of this administrator. */
  readonly api: KubernetesApi;
  readonly programs: ApiServerPrograms;
  readonly #etcd: Daemon;
  readonly #etcdUrl: string;
  readonly #etcdDirectory: string;
  readonly #apiServer: Daemon;
  readonly #others: Daemon[] = [];
  readonly #options: ControlPlaneOptions;

  constructor(
    directory: string,
    programs: ApiServerPrograms,
    options: ControlPlaneOptions,
    ports: readonly [etcd: number, etcdPeer: number, apiServer: number],
  ) {
    this.directory = directory;
    this.programs = programs;
    this.#options = options;
    const address = options.address ?? LOOPBACK;
    this.url = `https://${address}:${ports[2]}`;
    this.#etcdUrl = `http://127.0.0.1:${ports[0]}`;
    for (const name of ['pki', 'logs']) mkdirSync(join(directory, name));
    this.#etcdDirectory = makeEtcdDirectory(directory);
    this.authority = new CertificateAuthority(join(directory, 'pki'));
    this.kubeconfig = this.authority.kubeconfig(this.url, 'admin', ['system:masters']);
    this.api = KubernetesApi.fromKubeconfig(this.kubeconfig);
    const etcd = etcdArguments(this.#etcdDirectory, this.#etcdUrl, `http://127.0.0.1:${ports[1]}`);
    this.#etcd = new Daemon({ program: programs.etcd, args: etcd, logDirectory: this.logDirectory });
    const apiServer = this.#apiServerArguments(address, ports[2]);
    this.#apiServer = new Daemon({ program: programs.apiServer, args: apiServer, logDirectory: this.logDirectory });
  }

  get logDirectory(): string {
    return join(this.directory, 'logs');
  }

  /** The ids of the running processes, by name. */
  get processes(): ReadonlyMap<string, number> {
    const daemons = [this.#etcd, this.#apiServer, ...this.#others];
    return new Map(daemons.flatMap(({ name, pid }) => (pid === undefined ? [] : [[name, pid] as const])));
  }

  /** Called by {@link startControlPlane}. */
  async start(): Promise<void> {
    await this.#etcd.start(async () => (await fetch(`${this.#etcdUrl}/health`)).ok);
    await this.startApiServer();
    if (this.#options.controllers === true) await this.#startControllers();
    if (this.#options.scheduler === true) await this.#startScheduler();
  }

  /** Starts the API server again, with the same port and objects. Resolves when it is ready. */
  async startApiServer(): Promise<void> {
    await this.#apiServer.start(() => this.api.healthy('/readyz'), 120_000);
  }

  /** Stops only the API server, by default with SIGKILL. */
  async stopApiServer(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    await this.#apiServer.stop(signal);
  }

  /** Stops everything and removes all files. Idempotent. */
  async stop(): Promise<void> {
    for (const daemon of [...this.#others].reverse()) await daemon.stop('SIGKILL');
    await this.#apiServer.stop('SIGKILL');
    await this.#etcd.stop('SIGKILL');
    this.api.close();
    await rm(this.#etcdDirectory, { recursive: true, force: true });
    await rm(this.directory, { recursive: true, force: true });
  }

  /** A kubeconfig file for another user, whose rights depend on roles. */
  kubeconfigFor(user: string, groups: readonly string[] = []): string {
    return this.authority.kubeconfig(this.url, user, groups);
  }

  /** Waits for a CRD. `kubectl wait` fails while the conditions of a new one are still null. */
  established(name: string): Promise<void> {
    return eventually(`the CRD ${name}`, async () => {
      const found = await this.api.find(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`);
      const crd = found as { status?: { conditions?: { type: string; status: string }[] | null } } | null;
      return crd?.status?.conditions?.some(({ type, status }) => type === 'Established' && status === 'True') === true;
    });
  }

  /**
   * Runs kubectl as the administrator and returns its standard output. The error contains its
   * standard error and its standard output.
   */
  kubectl(args: readonly string[], input = ''): Promise<string> {
    return new Promise((resolve, reject) => {
      const environment = { PATH: process.env['PATH'] ?? '', HOME: this.directory, KUBECONFIG: this.kubeconfig };
      const options = { env: environment, timeout: KUBECTL_MILLIS, maxBuffer: 64 * 1024 * 1024 };
      const child = execFile(this.programs.kubectl, args, options, (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else
          reject(
            new Error(`kubectl ${args.join(' ')}: ${stderr.trim() || error.message}\n${stdout}`.trim(), {
              cause: error,
            }),
          );
      });
      child.stdin?.end(input);
    });
  }

  /** The last lines of all logs, for failure reports. */
  logTails(): string {
    return [this.#etcd, this.#apiServer, ...this.#others]
      .map((daemon) => `=== ${daemon.name}\n${daemon.logTail()}`)
      .join('\n');
  }

  #apiServerArguments(address: string, port: number): string[] {
    const names = ['localhost', 'kubernetes', 'kubernetes.default', 'kubernetes.default.svc'].map((n) => `DNS:${n}`);
    const addresses = ['127.0.0.1', address, API_SERVICE_ADDRESS].map((ip) => `IP:${ip}`);
    const serving = this.authority.server('apiserver', [...names, ...addresses]);
    const kubelets = this.authority.client('kube-apiserver-kubelet-client', ['system:masters']);
    const signing = this.authority.signingKey();
    // This plugin requires the service account of each pod, which only the controller manager
    // creates.
    const plugins = this.#options.controllers === true ? [] : ['--disable-admission-plugins=ServiceAccount'];
    return [
      `--etcd-servers=${this.#etcdUrl}`,
      `--bind-address=${address}`,
      `--advertise-address=${address}`,
      `--secure-port=${port}`,
      `--tls-cert-file=${serving.certificate}`,
      `--tls-private-key-file=${serving.key}`,
      `--client-ca-file=${this.authority.certificate}`,
      `--service-cluster-ip-range=${SERVICE_RANGE}`,
      `--service-account-issuer=https://kubernetes.default.svc`,
      `--service-account-key-file=${signing}`,
      `--service-account-signing-key-file=${signing}`,
      `--kubelet-client-certificate=${kubelets.certificate}`,
      `--kubelet-client-key=${kubelets.key}`,
      '--kubelet-preferred-address-types=InternalIP',
      '--authorization-mode=Node,RBAC',
      // As on OpenShift, changing the owner of an object needs the right to delete it.
      '--enable-admission-plugins=OwnerReferencesPermissionEnforcement',
      '--allow-privileged=true',
      // Pods reach the API server through a Service, whose endpoint cannot be on loopback.
      ...(address === LOOPBACK ? ['--endpoint-reconciler-type=none'] : []),
      ...plugins,
      ...(this.#options.apiServerArguments ?? []),
    ];
  }

  async #startControllers(): Promise<void> {
    const { controllerManager } = await kubernetesPrograms();
    await this.#startOther(controllerManager, 'system:kube-controller-manager', [
      '--use-service-account-credentials=true',
      `--service-account-private-key-file=${join(this.authority.directory, 'service-accounts.key')}`,
      `--root-ca-file=${this.authority.certificate}`,
      '--allocate-node-cidrs=false',
      // Short, so that tests need not wait minutes until pods of a lost node are replaced.
      '--node-monitor-grace-period=20s',
    ]);
  }

  async #startScheduler(): Promise<void> {
    const { scheduler } = await kubernetesPrograms();
    await this.#startOther(scheduler, 'system:kube-scheduler', []);
  }

  /** Starts another component of the control plane, with the credentials of this user. */
  async #startOther(program: string, user: string, own: readonly string[]): Promise<void> {
    const kubeconfig = this.kubeconfigFor(user);
    const [port = 0] = await freePorts(1);
    const args = [
      `--kubeconfig=${kubeconfig}`,
      `--authentication-kubeconfig=${kubeconfig}`,
      `--authorization-kubeconfig=${kubeconfig}`,
      '--bind-address=127.0.0.1',
      `--secure-port=${port}`,
      '--leader-elect=false',
      ...own,
    ];
    // These components may exit when the API server stops. They are then restarted, like in a real
    // cluster.
    const daemon = new Daemon({ program, args, logDirectory: this.logDirectory, restarted: true });
    this.#others.push(daemon);
    await daemon.start(() => healthy(`https://127.0.0.1:${port}/healthz`));
  }
}

/** Creates the directory in memory, if possible. First removes directories of killed processes. */
function makeEtcdDirectory(otherwise: string): string {
  if (!existsSync(MEMORY)) return mkdtempSync(join(otherwise, ETCD_PREFIX));
  for (const name of readdirSync(MEMORY).filter((entry) => entry.startsWith(ETCD_PREFIX))) {
    const pid = name.slice(ETCD_PREFIX.length).split('-')[0] ?? '';
    if (!existsSync(`/proc/${pid}`)) rmSync(join(MEMORY, name), { recursive: true, force: true });
  }
  return mkdtempSync(join(MEMORY, `${ETCD_PREFIX}${process.pid}-`));
}

function etcdArguments(directory: string, clientUrl: string, peerUrl: string): string[] {
  return [
    '--name=test',
    `--data-dir=${directory}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=test=${peerUrl}`,
    // Tolerates slow syncs on a shared machine.
    '--heartbeat-interval=500',
    '--election-timeout=5000',
  ];
}

/** Queries the health of a daemon with a self-signed certificate. */
function healthy(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const call = get(url, { rejectUnauthorized: false, timeout: 5_000 }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    call.once('timeout', () => call.destroy());
    call.once('error', () => resolve(false));
  });
}
