/**
 * A simulated Kubernetes node, for machines without a kubelet. It takes every pod of a namespace,
 * runs its container as a real server process on a loopback address, and reports the pod's status
 * to the API server. Volumes are directories. The Kubernetes controllers do everything else:
 * StatefulSets, garbage collection, volume claims.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bytesOf } from '../../../operator/observe/quantity.ts';
import { INSPECTOR_LABEL } from '../../../operator/resources/inspector.ts';
import type { KubernetesApi } from '../../tooling/kubernetes/kubernetes-api.ts';
import { cleanEnvironment, MAIN } from '../processes/server-process.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { mountSecrets, withMounts } from './mounted-secrets.ts';
import { runInitContainers, runInspector } from './init-containers.ts';
import type { ClaimObject, PodObject } from './pod-objects.ts';
import type { RunningPod } from './running-pod.ts';
import { end, isReady, localArguments } from './running-pod.ts';

const NODE = 'played';
const TURN_MILLIS = 150;
const HEARTBEAT_MILLIS = 4_000;

export interface PlayedNodeOptions {
  readonly api: KubernetesApi;
  readonly namespace: string;
  /** Directory for volumes, logs and pod names. */
  readonly directory: string;
  /** The first three parts of the pod addresses, such as `127.77.1`. */
  readonly network: string;
  /** Modules that members load first. */
  readonly imports?: readonly string[];
  /** By image: the program, if it is not this checkout's. */
  readonly programs?: Readonly<Record<string, string>>;
}

/** A node. Runs until {@link stop}. */
export class PlayedNode {
  readonly #options: PlayedNodeOptions;
  readonly #pods = new Map<string, RunningPod>();
  readonly #addresses = new Map<string, string>();
  /** Names of pods that must not start yet. */
  readonly held = new Set<string>();
  /** How often the server has started, by the name of its pod. */
  readonly starts = new Map<string, number>();
  readonly problems: string[] = [];
  /** Size limit of volume expansion; null for none. */
  largestVolume: string | null = null;
  #stopped = false;
  #turning: Promise<void> = Promise.resolve();

  constructor(options: PlayedNodeOptions) {
    this.#options = options;
    for (const name of ['volumes', 'logs']) mkdirSync(join(options.directory, name), { recursive: true });
  }

  /** Registers the node. */
  async start(): Promise<void> {
    await this.#options.api.create('/api/v1/nodes', { metadata: { name: NODE } });
    await this.#beat();
    this.#turning = this.#turn();
  }

  /** Kills all processes. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#turning;
    await Promise.all([...this.#pods.values()].map((pod) => end(pod, 'SIGKILL')));
  }

  /** Client addresses of the running pods. */
  get addresses(): string[] {
    return [...this.#pods.values()].filter(({ exit }) => exit === null).map(({ address }) => `${address}:4000`);
  }

  /** The address of the pod with this name. It never changes. */
  addressOf(pod: string): string {
    const known = this.#addresses.get(pod) ?? `${this.#options.network}.${this.#addresses.size + 1}`;
    this.#addresses.set(pod, known);
    return known;
  }

  /** The directory with the mounted Secrets of a pod, one for each volume. */
  secretsOf(pod: string): string {
    return join(this.#options.directory, 'secrets', pod);
  }

  /** The last lines of a pod's log. */
  logTail(pod: string): string {
    const path = join(this.#options.directory, 'logs', `${pod}.log`);
    return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(-12).join('\n') : 'no log';
  }

  async #turn(): Promise<void> {
    let beat = performance.now();
    while (!this.#stopped) {
      try {
        if (performance.now() - beat > HEARTBEAT_MILLIS) {
          beat = performance.now();
          await this.#beat();
        }
        await this.#provideVolumes();
        await this.#runPods();
      } catch (error) {
        // Some tests stop the API server.
        this.problems.push(String(error));
      }
      await new Promise((resolve) => setTimeout(resolve, TURN_MILLIS));
    }
  }

  async #beat(): Promise<void> {
    const now = new Date().toISOString().replace(/\.\d+Z/, 'Z');
    const ready = { type: 'Ready', status: 'True', reason: 'Played', message: 'played', lastHeartbeatTime: now };
    const status = { conditions: [{ ...ready, lastTransitionTime: now }], capacity: { pods: '20' } };
    await this.#options.api.patch(`/api/v1/nodes/${NODE}/status`, { status });
    const metadata = { name: NODE, namespace: 'kube-node-lease' };
    const spec = { holderIdentity: NODE, leaseDurationSeconds: 40, renewTime: now.replace('Z', '.000000Z') };
    const path = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
    if ((await this.#options.api.find(`${path}/${NODE}`)) === null) {
      await this.#options.api.create(path, { metadata, spec });
    } else await this.#options.api.patch(`${path}/${NODE}`, { spec });
  }

  /**
   * Provides a volume of the requested size for each claim. A new claim with an old name gets a
   * new, empty volume.
   */
  async #provideVolumes(): Promise<void> {
    const { api, namespace, directory } = this.#options;
    const claims = await api.list(`/api/v1/namespaces/${namespace}/persistentvolumeclaims`);
    for (const claim of claims as readonly ClaimObject[]) {
      const { name, uid = '' } = claim.metadata;
      const volume = `volume-${uid}`;
      await this.#growVolume(claim);
      if (claim.spec.volumeName !== undefined || (await api.find(`/api/v1/persistentvolumes/${volume}`)) !== null) {
        continue;
      }
      await api.create('/api/v1/persistentvolumes', {
        metadata: { name: volume },
        spec: {
          capacity: claim.spec.resources.requests,
          accessModes: ['ReadWriteOnce'],
          storageClassName: claim.spec.storageClassName ?? '',
          claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid },
          persistentVolumeReclaimPolicy: 'Retain',
          hostPath: { path: join(directory, 'volumes', volume) },
        },
      });
    }
  }

  async #growVolume({ metadata: { name, uid }, spec, status }: ClaimObject): Promise<void> {
    const { api, namespace } = this.#options;
    const capacity = spec.resources.requests;
    if (status.phase !== 'Bound' || bytesOf(status.capacity?.storage) >= bytesOf(capacity.storage)) return;
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}/status`;
    if (this.largestVolume !== null && bytesOf(capacity.storage) > bytesOf(this.largestVolume)) {
      const stage = 'ControllerResizeInfeasible';
      if (status.allocatedResourceStatuses?.storage === stage) return;
      await api.patch(path, { metadata: { uid }, status: { allocatedResourceStatuses: { storage: stage } } });
      return;
    }
    await api.patch(`/api/v1/persistentvolumes/${String(spec.volumeName)}`, { spec: { capacity } });
    await api.patch(path, { metadata: { uid }, status: { capacity, allocatedResourceStatuses: null } });
  }

  async #runPods(): Promise<void> {
    const { api, namespace } = this.#options;
    const path = `/api/v1/namespaces/${namespace}/pods`;
    const pods = (await api.list(path)) as readonly PodObject[];
    for (const pod of pods) {
      const uid = pod.metadata.uid ?? '';
      const running = this.#pods.get(uid);
      if (pod.metadata.deletionTimestamp !== undefined) {
        if (running !== undefined) await end(running, 'SIGTERM');
        this.#pods.delete(uid);
        await api.delete(`${path}/${pod.metadata.name}`, { gracePeriodSeconds: 0, preconditions: { uid } });
      } else if (pod.metadata.labels?.[INSPECTOR_LABEL] !== undefined) await this.#inspect(pod, path);
      else if (running === undefined) await this.#startPod(pod, path);
      else {
        await mountSecrets(api, pod, this.secretsOf(pod.metadata.name));
        await this.#tell(pod, running, path);
      }
    }
    const uids = new Set(pods.map(({ metadata }) => metadata.uid ?? ''));
    for (const [uid, running] of this.#pods) {
      if (uids.has(uid)) continue;
      await end(running, 'SIGKILL');
      this.#pods.delete(uid);
    }
  }

  async #inspect(pod: PodObject, path: string): Promise<void> {
    if (pod.spec.nodeName !== undefined) return;
    const { api, directory } = this.#options;
    const { name } = pod.metadata;
    const status = await runInspector(pod, (claim) => this.volumeOf(claim), join(directory, 'logs', `${name}.log`));
    await api.create(`${path}/${name}/binding`, { metadata: { name }, target: { kind: 'Node', name: NODE } });
    await api.patch(`${path}/${name}/status`, { status: { containerStatuses: [status] } });
  }

  async #startPod(pod: PodObject, path: string): Promise<void> {
    const { name, uid = '' } = pod.metadata;
    if (this.held.has(name)) return;
    const volume = await this.volumeOf(`data-${name}`);
    if (volume === null) return;
    if (pod.spec.nodeName === undefined) {
      const target = { apiVersion: 'v1', kind: 'Node', name: NODE };
      await this.#options.api.create(`${path}/${name}/binding`, { metadata: { name }, target });
    }
    const secrets = this.secretsOf(name);
    if (!(await mountSecrets(this.#options.api, pod, secrets))) return;
    const logFile = join(this.#options.directory, 'logs', `${name}.log`);
    // One that fails runs again in the next turn.
    if (!(await runInitContainers(pod, volume, (claim) => this.volumeOf(claim), logFile))) return;
    const address = this.addressOf(name);
    this.#writeNames(pod, address);
    const args = withMounts(pod.spec.containers[0]?.args ?? [], secrets);
    const log = openSync(logFile, 'a');
    const names = join(ROOT, 'test/support/operator/names-of-pods.ts');
    const imports = [names, ...(this.#options.imports ?? [])].flatMap((module) => ['--import', module]);
    const main = this.#options.programs?.[pod.spec.containers[0]?.image ?? ''] ?? MAIN;
    const given = pod.spec.containers[0]?.env?.filter((one) => one.name === 'GRAVEYAR_DISABLE_AUTHENTICATION') ?? [];
    const settings = Object.fromEntries(given.map((one) => [one.name, one.value ?? '']));
    const child = spawn(process.execPath, [...imports, main, ...localArguments(args, address, volume)], {
      env: cleanEnvironment({ PODS_FILE: this.#namesFile, POD_NAME: name, ...settings }, main),
      stdio: ['ignore', log, log],
    });
    const startedAt = new Date().toISOString().replace(/\.\d+Z/, 'Z');
    const running: RunningPod = { child, address, startedAt, exit: null, ready: false };
    child.once('exit', (code) => {
      running.exit = { code };
    });
    this.#pods.set(uid, running);
    this.starts.set(name, (this.starts.get(name) ?? 0) + 1);
    await this.#tell(pod, running, path);
  }

  /** The directory of a claim's volume; null while it has none. */
  async volumeOf(claimName: string): Promise<string | null> {
    const { api, namespace, directory } = this.#options;
    const path = `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${claimName}`;
    const claim = (await api.find(path)) as ClaimObject | null;
    if (claim?.status.phase !== 'Bound' || claim.metadata.deletionTimestamp !== undefined) return null;
    return join(directory, 'volumes', String(claim.spec.volumeName));
  }

  async #tell(pod: PodObject, running: RunningPod, path: string): Promise<void> {
    const { name } = pod.metadata;
    if (running.exit !== null) {
      // Restart the container in the same pod on the next turn, as a kubelet would.
      this.#pods.delete(pod.metadata.uid ?? '');
      return;
    }
    running.ready = await isReady(running.address);
    const told = pod.status.conditions?.find(({ type }) => type === 'Ready');
    const value = running.ready ? 'True' : 'False';
    if (told?.status === value && pod.status.podIP === running.address) return;
    const conditions = ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'].map((type) => ({
      type,
      status: type.endsWith('Ready') ? value : 'True',
      lastTransitionTime: new Date().toISOString().replace(/\.\d+Z/, 'Z'),
    }));
    const container = {
      name: 'graveyar',
      image: 'played',
      imageID: 'played',
      ready: running.ready,
      started: true,
      restartCount: 0,
      state: { running: { startedAt: running.startedAt } },
    };
    await this.#options.api.patch(`${path}/${name}/status`, {
      metadata: { uid: pod.metadata.uid },
      status: {
        phase: 'Running',
        podIP: running.address,
        podIPs: [{ ip: running.address }],
        hostIP: '127.0.0.1',
        startTime: running.startedAt,
        conditions,
        containerStatuses: [container],
      },
    });
  }

  get #namesFile(): string {
    return join(this.#options.directory, 'pods.json');
  }

  #writeNames(pod: PodObject, address: string): void {
    const { namespace } = this.#options;
    const file = this.#namesFile;
    const names = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>) : {};
    names[`${pod.metadata.name}.${String(pod.spec.subdomain)}.${namespace}.svc`] = address;
    writeFileSync(file, JSON.stringify(names));
  }
}
