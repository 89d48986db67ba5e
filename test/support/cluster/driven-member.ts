/**
 * Member 1 of voters 1, 2 and 3, with its production driver. The test plays the other members and
 * the disk. `events` records what the driver does, in order.
 */
import { MemberReports } from '../../../src/cluster/membership/member-report.ts';
import { PeerRecords } from '../../../src/cluster/rollback-detection/peer-records.ts';
import { VotePermission } from '../../../src/cluster/rollback-detection/vote-permission.ts';
import { RaftDriver } from '../../../src/cluster/driver/raft-driver.ts';
import { Failure } from '../../../src/cluster/driver/failure.ts';
import { DEFAULT_DRIVER_SETTINGS } from '../../../src/cluster/driver/settings.ts';
import type { Configuration } from '../../../src/cluster/membership/configuration.ts';
import { NO_CONFIGURATION } from '../../../src/cluster/membership/configuration.ts';
import { Quarantine } from '../../../src/cluster/quarantine.ts';
import type { SnapshotSource, Transport } from '../../../src/cluster/transport.ts';
import { unlessAborted } from '../../../src/lib/flow/deadline.ts';
import type { Message } from '../../../src/raft/messages.ts';
import { EMPTY_CONF_STATE, MessageType, messageTypeName, newMessage } from '../../../src/raft/messages.ts';
import type { InitialState } from '../../../src/raft/log/storage.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import type { EncodedGroup } from '../../../src/storage/record/group.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import type { PersistBatch } from '../../../src/storage/log/raft-log/types.ts';
import type { RaftLogStore } from '../../../src/storage/log/raft-log/raft-log-store.ts';
import { SILENT_CLUSTER } from '../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../manual-clock.ts';
import { MemoryStorage } from '../raft/memory-storage.ts';
import { Decider } from '../store/decided.ts';
import { SOUND_REPORT } from './member-report.ts';
import { SettableDisk } from './settable-disk.ts';

const VOTERS = [1, 2, 3];

/** An in-memory log. The test decides when its writes complete. */
class SlowLog extends MemoryStorage {
  /** While true, writes complete at once. */
  fast = true;
  readonly #events: string[];
  readonly #writes: (() => void)[] = [];
  #broken = false;

  constructor(events: string[]) {
    super();
    this.#events = events;
  }

  override initialState(): InitialState {
    return { ...super.initialState(), confState: { ...EMPTY_CONF_STATE, voters: VOTERS } };
  }

  /** This log keeps all entries in memory. */
  readonly wantFrom = (): void => undefined;
  readonly release = this.wantFrom;
  readonly onLoad = this.wantFrom;

  persist({ hardState = null, entries = [] }: PersistBatch): Promise<void> {
    this.#events.push(`write ${entries.length}`);
    return new Promise((resolve, reject) => {
      const end = (): void => {
        if (this.#broken) {
          reject(new Error('the disk is broken'));
          return;
        }
        if (hardState !== null) this.setHardState(hardState);
        this.append(entries);
        this.#events.push('durable');
        resolve();
      };
      if (this.fast) end();
      else this.#writes.push(end);
    });
  }

  confirm(): void {
    this.#events.push('confirm');
  }

  /** Completes the pending writes; with an error when the disk is broken. */
  finishWrites(broken = false): void {
    this.#broken = broken;
    for (const end of this.#writes.splice(0)) end();
  }
}

export class DrivenMember {
  readonly events: string[] = [];
  readonly log = new SlowLog(this.events);
  readonly clock = new ManualClock();
  readonly failure = new Failure();
  readonly sent: Message[] = [];
  /** The signals of the snapshot transfers that it began. A transfer runs until it is aborted. */
  readonly transfers: AbortSignal[] = [];
  readonly disk = new SettableDisk();
  readonly votes = new VotePermission(() => ({ term: 0, index: 0 }));
  readonly driver: RaftDriver;
  readonly #decider = new Decider();

  private constructor(state: EventState, records: PeerRecords, isAttested: boolean) {
    const transport = {
      send: (messages: readonly Message[]) => {
        this.sent.push(...messages);
        for (const { type, to, entries } of messages) {
          this.events.push(`${messageTypeName(type)} to ${to}${entries.length === 0 ? '' : ` with ${entries.length}`}`);
        }
      },
      sendSnapshot: (_message: Message, _source: SnapshotSource, signal: AbortSignal) => {
        this.transfers.push(signal);
        return unlessAborted(signal, () => Promise.withResolvers<never>().promise);
      },
    } as unknown as Transport;
    const configuration: Configuration = {
      ...NO_CONFIGURATION,
      clusterId: 'c',
      lineage: 'c',
      confState: { ...EMPTY_CONF_STATE, voters: VOTERS },
    };
    if (isAttested) this.votes.grant(null, 0);
    this.driver = new RaftDriver({
      id: 1,
      log: this.log as unknown as RaftLogStore,
      state,
      configuration,
      settings: { ...DEFAULT_DRIVER_SETTINGS, gatherMillis: 0 },
      transport,
      joinCluster: () => Promise.resolve(),
      failure: this.failure,
      votes: this.votes,
      records,
      disk: this.disk,
      reports: new MemberReports(1, () => SOUND_REPORT),
      quarantine: new Quarantine({
        hasOthers: () => true,
        noteDamage: () => Promise.resolve(),
        observer: SILENT_CLUSTER,
        logger: silentLogger,
      }),
      clock: this.clock,
      random: () => 0.5,
      nextTurn: () => Promise.resolve(),
      observer: SILENT_CLUSTER,
      logger: silentLogger,
    });
    this.driver.applier.onApplied(() => this.events.push('applied'));
    this.driver.start({
      configured: ({ confState }) => this.events.push(`learners ${confState.learners.join()}`),
      leaderChanged: () => undefined,
      applied: () => undefined,
    });
  }

  static async start(isAttested = true): Promise<DrivenMember> {
    const file = { read: () => Promise.resolve(null), write: () => Promise.resolve() };
    const records = await PeerRecords.open(file, silentLogger);
    return new DrivenMember(await EventState.open(new MemoryKeyValue()), records, isAttested);
  }

  /** Makes it the leader of term 1, with the term's first entry committed and applied. */
  async lead(): Promise<void> {
    this.driver.campaign();
    await this.settle();
    this.receive(2, MessageType.MsgPreVoteResp, { term: 1 });
    await this.settle();
    this.receive(2, MessageType.MsgVoteResp);
    await this.settle();
    this.acknowledge(2, 1);
    this.acknowledge(3, 1);
    await this.settle();
    this.events.length = 0;
  }

  /** Acknowledges that a follower has the log up to `index` on disk. */
  acknowledge(from: number, index: number): void {
    this.receive(from, MessageType.MsgAppResp, { index });
  }

  receive(from: number, type: MessageType, changes: Partial<Message> = {}): void {
    this.driver.inbox.receive({ ...newMessage(type, 1), from, term: this.driver.term, ...changes }, from);
  }

  /** A group with one event. */
  group(): EncodedGroup {
    const event = { type: 't', data: new Uint8Array(1), contentType: '', metadata: new Uint8Array(0), tags: [] };
    return encodeGroup([this.#decider.decide({ streamId: 's', events: [event], createdAt: 1 })]);
  }

  /** Waits until nothing more happens without a further input. */
  async settle(): Promise<void> {
    for (let i = 0; i < 200; i += 1) await Promise.resolve();
  }
}
