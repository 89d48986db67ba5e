/**
 * A user's shell for installing. Its PATH has only the programs that a test puts there, so nothing
 * can reach the Docker or the clusters of whoever runs the test.
 */
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../source-tree.ts';

const BASIC_PROGRAMS = ['base64', 'bash', 'cat', 'dirname', 'env', 'head', 'sed'];
const COMMAND_MILLIS = 20 * 60_000;

/** What minikube adds to its cluster in a kubeconfig. */
export const MINIKUBE = { extensions: [{ name: 'cluster_info', extension: { provider: 'minikube.sigs.k8s.io' } }] };

/** A stand-in for Docker that only knows the id of an image. */
export const DOCKER = `if [ "$2" = inspect ]; then echo sha256:${'0123456789abcdef'.repeat(4)}; fi`;

interface Kubeconfig {
  readonly clusters: readonly { readonly name: string; readonly cluster: object }[];
  readonly contexts: readonly object[];
}

export class UserShell {
  readonly home = mkdtempSync(join(tmpdir(), 'graveyar-shell-'));
  readonly env = { HOME: this.home, PATH: this.home, KUBECONFIG: join(this.home, 'kubeconfig') };

  /** `programs` are paths, or names in the PATH of the test. */
  constructor(...programs: readonly string[]) {
    const lookUp = ['-c', 'type -P "$@"', 'bash', ...BASIC_PROGRAMS, ...programs];
    for (const path of execFileSync('bash', lookUp, { encoding: 'utf8' }).trim().split('\n')) {
      symlinkSync(path, join(this.home, path.slice(path.lastIndexOf('/'))));
    }
  }

  /** Replaces a program with a script. */
  standIn(program: string, script: string): void {
    this.uninstall(program);
    writeFileSync(join(this.home, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  uninstall(program: string): void {
    rmSync(join(this.home, program), { force: true });
  }

  /** Uses a control plane's kubeconfig under another name, with changed fields of its cluster. */
  useContext(kubeconfig: string, name: string, fields: object = {}): void {
    const config = JSON.parse(readFileSync(kubeconfig, 'utf8')) as Kubeconfig;
    const clusters = config.clusters.map((one) => ({ ...one, cluster: { ...one.cluster, ...fields } }));
    const contexts = config.contexts.map((one) => ({ ...one, name }));
    const renamed = { ...config, clusters, contexts, 'current-context': name };
    writeFileSync(this.env.KUBECONFIG, JSON.stringify(renamed), { mode: 0o600 });
  }

  /** Runs commands in the checkout, and returns both outputs. If one fails, rejects with them. */
  type(commands: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const options = { cwd: ROOT, env: { ...this.env, ...variables }, timeout: COMMAND_MILLIS };
    return new Promise((resolve, reject) => {
      execFile('bash', ['--norc', '-ec', `exec 2>&1\n${commands}`], options, (error, output) => {
        if (error === null) resolve(output);
        else reject(new Error(output === '' ? error.message : output));
      });
    });
  }

  [Symbol.dispose](): void {
    rmSync(this.home, { recursive: true, force: true });
  }
}
