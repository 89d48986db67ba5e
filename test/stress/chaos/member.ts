/**
 * One member of the store under test: a real server process on a host, with its data directory. It
 * can be killed, paused and started again. It records each exit and quarantine that no fault
 * excuses.
 */
import { cpSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { spawnServer } from '../../support/processes/server-process.ts';
import type { LogLine, SpawnedServer } from '../../support/processes/server-process.ts';
import { clientFlags } from './cluster-commands.ts';
import { within } from '../../support/within.ts';
import { compiled } from './native/compile.ts';
import type { Host } from './network/network.ts';

/** Log messages of both engines. */
const LEADS = ['this member leads', 'this node leads'];
const FOLLOWS = ['leadership changed', 'this node no longer leads'];
const QUARANTINED = 'this member is quarantined';
/** On a busy machine, the start of a process alone can take 20 s. */
const STOP_MILLIS = 90_000;

/** What a fault allows a member. `damage` allows a quarantine, and the exit code for damage. */
export type Excuse = 'nothing' | 'quarantine' | 'damage';

/** What a hung disk holds up: only syncs, as with a silent device, or all writes too. */
const HANGS = ['syncs', 'writes'] as const;
export type Hang = (typeof HANGS)[number];

export interface MemberOptions {
  readonly name: string;
  readonly host: Host;
  readonly directory: string;
  readonly dataDirectory: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly flags: readonly string[];
  /** Whether {@link Member.hangDisk} has an effect. */
  readonly diskCanHang: boolean;
  /** How it finds the other members at first. */
  readonly clusterFlags: readonly string[];
}

/** Call {@link start} to start it. Its log goes to `<name>.log`. */
export class Member {
  readonly options: MemberOptions;
  /** A description of each unexpected exit. */
  readonly unexpectedEnds: string[] = [];
  /** While true, the process may exit by itself, as it does on a full disk. */
  mayEnd = false;
  /** An exit code that is expected of a process that has not served yet. */
  mayFailStartWith: number | undefined;
  /**
   * While true, {@link start} does nothing: another fault is about to take the member's disk, and
   * starts it itself.
   */
  heldBack = false;
  #server: SpawnedServer | null = null;
  /** The log of the newest process, and how many of its lines were judged. */
  #log: readonly LogLine[] = [];
  #judged = 0;
  readonly #unexpectedLines: string[] = [];
  #excuse: Excuse = 'nothing';
  #exited: Promise<void> = Promise.resolve();
  #expectEnd = false;
  #paused = false;
  #memberName: string;
  #clusterFlags: readonly string[];
  #lives = 1;

  constructor(options: MemberOptions) {
    this.options = options;
    this.#memberName = options.name;
    this.#clusterFlags = options.clusterFlags;
  }

  get name(): string {
    return this.options.name;
  }

  /** Its name in the cluster: a new one after each lost disk. */
  get memberName(): string {
    return this.#memberName;
  }

  get clientAddress(): string {
    return `${this.options.host.address}:${this.options.clientPort}`;
  }

  get peerAddress(): string {
    return `${this.options.host.address}:${this.options.peerPort}`;
  }

  /** The term that it leads, according to its log. Null when it does not lead or does not run. */
  get leadsTerm(): number | null {
    const log = this.#server?.log ?? [];
    const line = log.findLast(({ message }) => LEADS.includes(message) || FOLLOWS.includes(message));
    const term = line?.['term'] ?? line?.['epoch'];
    return LEADS.includes(line?.message ?? '') && typeof term === 'number' ? term : null;
  }

  get isRunning(): boolean {
    return this.#server !== null;
  }

  /** The last line of its log. */
  get lastWords(): string {
    return JSON.stringify(this.#log.at(-1) ?? null);
  }

  /** Says what the member may do from now on. */
  excuse(excuse: Excuse): void {
    this.#judgeLog();
    this.#excuse = excuse;
  }

  /** Describes each exit, quarantine and stack trace so far that no fault excuses. */
  violations(): string[] {
    this.#judgeLog();
    return [...this.unexpectedEnds, ...this.#unexpectedLines];
  }

  /**
   * Starts the process, and does not wait until it serves. Does nothing when it runs or is held
   * back.
   */
  start(): void {
    if (this.#server !== null || this.heldBack) return;
    const { host, directory, dataDirectory, clientPort, flags, name, diskCanHang } = this.options;
    const preload = diskCanHang
      ? ['env', `LD_PRELOAD=${compiled('hang-disk')}`, `HANG_DIRECTORY=${realpathSync(dataDirectory)}`]
      : [];
    const own = [...clientFlags(host, clientPort), '--metrics-host', host.listen ?? host.address];
    const server = spawnServer({
      dataDirectory,
      flags: [...own, ...flags, ...this.#clusterFlags],
      wrapper: [...host.prefix, ...preload],
      logFile: join(directory, `${name}.log`),
    });
    this.#judgeLog();
    this.#server = server;
    this.#log = server.log;
    this.#judged = 0;
    this.#expectEnd = false;
    this.#exited = server.exited.then(({ code, signal }) => {
      this.#server = null;
      this.#paused = false;
      if (!this.#isExcused(code, signal)) {
        this.unexpectedEnds.push(`${name} ended by itself with ${String(code ?? signal)}: ${this.lastWords}`);
      }
    });
  }

  /** Kills the process with SIGKILL, and waits for its end. */
  async kill(): Promise<void> {
    this.#expectEnd = true;
    this.#server?.kill('SIGKILL');
    await this.#exited;
  }

  /**
   * Deletes all its data. It will start as a new member with these flags. To be called while it
   * does not run.
   */
  loseDisk(flags: (name: string, options: MemberOptions) => readonly string[]): void {
    const { dataDirectory, name } = this.options;
    for (const entry of readdirSync(dataDirectory))
      rmSync(join(dataDirectory, entry), { recursive: true, force: true });
    this.#memberName = `${name}-${++this.#lives}`;
    this.#clusterFlags = flags(this.#memberName, this.options);
  }

  /**
   * Copies its data. Returns a function that replaces the data with the copy. Both may be called
   * only while it is stopped.
   */
  copyDisk(): () => void {
    const { dataDirectory, directory, name } = this.options;
    const copy = join(directory, `${name}.copy`);
    cpSync(dataDirectory, copy, { recursive: true });
    return () => {
      for (const entry of readdirSync(dataDirectory))
        rmSync(join(dataDirectory, entry), { recursive: true, force: true });
      cpSync(copy, dataDirectory, { recursive: true });
      rmSync(copy, { recursive: true, force: true });
    };
  }

  /**
   * Stops the process with SIGTERM. Kills it and resolves with false when that takes longer than
   * `millis`.
   */
  async stop(millis: number): Promise<boolean> {
    this.#expectEnd = true;
    if (this.#paused) this.resume();
    this.#server?.kill('SIGTERM');
    try {
      await within(millis, `${this.name} to stop`, this.#exited);
      return true;
    } catch {
      await this.kill();
      return false;
    }
  }

  /** Stops the process with SIGTERM. Rejects if it has to be killed. */
  async stopCleanly(): Promise<void> {
    if (!(await this.stop(STOP_MILLIS))) throw new Error(`${this.name} did not stop after SIGTERM`);
  }

  /** Makes its disk hang until {@link releaseDisk}, also across restarts. */
  hangDisk(what: Hang): void {
    writeFileSync(`${this.options.dataDirectory}.${what}`, '');
  }

  releaseDisk(): void {
    for (const what of HANGS) rmSync(`${this.options.dataDirectory}.${what}`, { force: true });
  }

  /** Pauses the process with SIGSTOP. */
  pause(): void {
    this.#paused = true;
    this.#server?.kill('SIGSTOP');
  }

  /** Resumes the process with SIGCONT. */
  resume(): void {
    this.#paused = false;
    this.#server?.kill('SIGCONT');
  }

  #isExcused(code: number | null, signal: NodeJS.Signals | null): boolean {
    if (this.#excuse === 'damage') {
      // Damage may also make a stop crash or hang, so even an expected end is judged.
      const isAsked = code === EXIT.ok || signal === 'SIGKILL' || signal === 'SIGTERM';
      return code === EXIT.corrupt || (this.#expectEnd && isAsked);
    }
    const hasServed = this.#log.some(({ message }) => message === 'serving');
    return this.#expectEnd || this.mayEnd || (code === this.mayFailStartWith && !hasServed);
  }

  #judgeLog(): void {
    for (const line of this.#log.slice(this.#judged)) {
      const isQuarantine = this.#excuse === 'nothing' && line.message.startsWith(QUARANTINED);
      const isStackTrace = line.level === 'none' && /^\s+at /.test(line.message);
      if (isQuarantine || isStackTrace) this.#unexpectedLines.push(`${this.name} logged ${JSON.stringify(line)}`);
    }
    this.#judged = this.#log.length;
  }
}
