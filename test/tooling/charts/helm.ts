/**
 * Runs Helm for the chart tests: the pinned version, with separate configuration, so that plugins
 * and repositories of the user have no effect.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseAllDocuments } from 'yaml';
import { helmProgram } from '../kubernetes/binaries.ts';
import type { KubernetesObject } from '../kubernetes/kubernetes-api.ts';

/** The two charts, as paths. */
export const CHART = {
  operator: fileURLToPath(new URL('../../../charts/graveyar-db-operator', import.meta.url)),
  cluster: fileURLToPath(new URL('../../../charts/graveyar-db', import.meta.url)),
} as const;

/** An object that a chart renders. */
export type Rendered = KubernetesObject & Readonly<Record<string, unknown>>;

/** A Helm command failed. */
export class HelmError extends Error {}

const HELM_MILLIS = 120_000;

/** Helm, with or without an API server. */
export class Helm {
  readonly #program: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'graveyar-helm-'));
  readonly #kubeconfig: string;

  /** Finds or fetches Helm. Without `kubeconfig`, only commands that need no API server work. */
  static async find(kubeconfig = '/nonexistent'): Promise<Helm> {
    return new Helm(await helmProgram(), kubeconfig);
  }

  constructor(program: string, kubeconfig: string) {
    this.#program = program;
    this.#kubeconfig = kubeconfig;
  }

  /**
   * Runs a command and returns its standard output. Rejects with {@link HelmError}, which contains
   * its output.
   */
  run(...args: readonly string[]): Promise<string> {
    const names = ['HELM_CACHE_HOME', 'HELM_CONFIG_HOME', 'HELM_DATA_HOME'];
    const env = {
      PATH: process.env['PATH'] ?? '',
      HOME: this.#directory,
      KUBECONFIG: this.#kubeconfig,
      ...Object.fromEntries(names.map((name) => [name, join(this.#directory, name)])),
    };
    const options = { env, timeout: HELM_MILLIS, maxBuffer: 64 * 1024 * 1024 };
    return new Promise((resolve, reject) => {
      execFile(this.#program, args, options, (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else reject(new HelmError(`helm ${args.join(' ')}: ${stdout}${stderr}`));
      });
    });
  }

  /** The objects that a chart renders with these values, including its test pod. */
  async template(chart: string, values: object = {}, ...args: readonly string[]): Promise<Rendered[]> {
    const text = await this.run('template', 'store', chart, '--namespace', 'shop', ...this.values(values), ...args);
    const documents = parseAllDocuments(text);
    const objects = documents.map((document) => document.toJS() as Rendered | null);
    return objects.filter((object) => object !== null);
  }

  /** The notes that Helm prints for a release with these values. Creates nothing. */
  async notes(chart: string, values: object = {}): Promise<string> {
    const release = ['install', 'store', chart, '--namespace', 'shop', '--dry-run=client'];
    const text = await this.run(...release, ...this.values(values));
    return text.slice(text.indexOf('\nNOTES:\n') + 1);
  }

  /** The flags that pass these values. */
  values(values: object): string[] {
    const file = join(this.#directory, `values-${this.#files++}.json`);
    writeFileSync(file, JSON.stringify(values));
    return ['--values', file];
  }

  /** Removes its files. */
  close(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #files = 0;
}
