/**
 * Opens the cluster member that a server runs: derives its options from the settings, opens the
 * port for other members, and opens the replicated store. Without any setting for a larger cluster,
 * the server is a cluster of one and opens no such port.
 */
import type { Beginning } from '../cluster/member-options.ts';
import { openReplicatedStore } from '../cluster/open-replicated-store.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import type { Transport } from '../cluster/transport.ts';
import { hasPeerPort, peerAddressOf, peerHostOf, peerPortOf } from '../runtime/config/advertised.ts';
import type { Settings } from '../runtime/config/settings.ts';
import type { StoreError } from '../domain/errors.ts';
import { randomFraction } from '../lib/random.ts';
import type { TlsFiles } from '../runtime/net/tls/tls-files.ts';
import { PeerTransport } from '../cluster/peer/peer-transport.ts';
import { createsStore } from '../storage/files/directory/create-directory.ts';
import { nodeFileSystem } from '../storage/files/node-file-system.ts';
import type { ClusterObserver } from '../runtime/telemetry/cluster-observer.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure, listenFailure } from '../runtime/exit/failure.ts';
import type { DescriptorPlan } from './resources/descriptor-plan.ts';
import type { MemberAudit } from './access/member-audit.ts';
import type { MemoryAccounts } from './resources/memory-accounts.ts';
import { awaitNewStoreCheck, checkNewStore } from './check-new-store.ts';
import type { NewStoreContext } from './check-new-store.ts';
import { memberAddresses } from './member-addresses.ts';
import { archiveSettingsOf } from './open-backups.ts';
import type { MemoryPlan } from './resources/memory-plan.ts';
import { readSecretFile } from './access/secret-file.ts';

const NOT_COVERED =
  'the certificate of this member does not cover its address in --initial-members, so it announces the address on which it listens; correct the list or the certificate';

/** The process-wide parts that a member uses. */
export interface MemberContext extends NewStoreContext {
  readonly observer: ClusterObserver;
  readonly audit: MemberAudit;
  readonly onFatal: (error: unknown) => void;
  readonly descriptors: DescriptorPlan;
  readonly memory: MemoryPlan;
  readonly accounts: MemoryAccounts;
  /** For connections between members; null: they are not encrypted. */
  readonly tls: TlsFiles | null;
  /** See `OpenReplicatedStoreOptions`. */
  readonly fatalError?: StoreError | null;
}

/**
 * Opens the member. Rejects like openReplicatedStore, and with a CommandFailure when the server
 * cannot listen on the member port.
 */
export async function openMember(settings: Settings, context: MemberContext): Promise<ReplicatedNode> {
  const archiveTarget = archiveSettingsOf(settings)?.target ?? null;
  const reclaim = { bytesPerSecond: settings.reclaimRate };
  if (settings.storage === 'cql') {
    // Loads the driver, which other servers do not need.
    const { openCqlMember } = await import('./open-cql-member.ts');
    return openCqlMember(settings, { ...reclaim, archiveTarget }, context);
  }
  const { logger, clock, observer } = context;
  const { name, owner, heartbeatInterval, electionTimeout } = settings;
  const beginning = beginningOf(settings);
  if (
    archiveTarget !== null &&
    beginning.kind === 'alone' &&
    (await createsStore(nodeFileSystem, settings.dataDirectory))
  ) {
    await awaitNewStoreCheck(settings, context);
  }
  const [own, fallback] = memberAddresses(settings, context.tls?.shown?.chain[0]?.toLegacyObject() ?? null);
  const transport = hasPeerPort(settings) ? await listenForPeers(settings, own.peerAddress, context) : null;
  try {
    return await openReplicatedStore(settings.dataDirectory, {
      clock,
      logger,
      observer,
      name,
      owner,
      transport,
      fatalError: context.fatalError ?? null,
      healsItself: settings.heal === 'rejoin',
      beginning,
      checkNewStore: () => checkNewStore(settings, context),
      peerAddress: transport === null ? '' : own.peerAddress,
      clientAddress: own.clientAddress,
      fallback,
      segmentBytes: settings.segmentSize,
      idFilterBytes: context.memory.idFilters,
      bundleMemoryBytes: settings.bundles === 'on' && context.descriptors.bundles > 0 ? context.memory.bundles : 0,
      diskReserve: settings.diskReserve,
      interrupted: context.interrupted,
      waitsFor: (what) => {
        context.readiness.startWaitsFor(what);
      },
      engine: {
        maxOpenFiles: Math.min(context.descriptors.tables, context.memory.tables),
        writeBufferSize: context.memory.writeBuffer,
        pageCacheBytes: context.memory.pageCache,
        blockCache: context.memory.hasBlockCache,
        tableCacheIndexAndFilterBlocks: context.memory.hasBlockCache,
      },
      settings: {
        inflightBytesMax: context.memory.replication,
        unappliedBytesMax: context.memory.replication,
        // Truncating the log flushes the state, which keeps the disk busy. With different sizes,
        // members seldom flush together. Truncating early also saves the flush of a full write
        // buffer just before.
        trimBytes: Math.floor(settings.logSize * (0.5 + randomFraction() / 4)),
        keepBytes: settings.logSize,
        reclaim,
        archiveTarget,
        erasureBytesMax: context.memory.erasures,
        tickMillis: heartbeatInterval,
        heartbeatTicks: 1,
        priority: settings.leaderPriority,
        electionTicks: Math.round(electionTimeout / heartbeatInterval),
      },
    });
  } catch (error) {
    await transport?.stop();
    throw error;
  }
}

async function listenForPeers(settings: Settings, advertised: string, context: MemberContext): Promise<Transport> {
  const { observer, descriptors } = context;
  const host = peerHostOf(settings);
  const port = peerPortOf(settings);
  const transport = new PeerTransport({
    ...context,
    tls: context.tls?.forMembers ?? null,
    host,
    port,
    tlsOptional: settings.tlsOptional,
    electionMillis: settings.electionTimeout,
    connectionsMax: descriptors.peers,
    snapshotMemory: context.accounts.snapshots,
    refused: (kind) => {
      observer.connectionRefused(kind);
    },
  });
  context.audit.transport = transport;
  try {
    const bound = await transport.listen();
    context.logger.info('listening for members', { ...bound, advertised });
    const listed = peerAddressOf(settings);
    if (advertised !== listed) context.logger.warn(NOT_COVERED, { listed, advertised });
    return transport;
  } catch (error) {
    await transport.stop();
    throw listenFailure(error, 'members', host, port);
  }
}

function beginningOf(settings: Settings): Beginning {
  const { initialMembers, join, waitForCluster } = settings;
  if (waitForCluster) return { kind: 'wait' };
  if (initialMembers !== null) return { kind: 'initial-members', members: initialMembers };
  if (join === null) return { kind: 'alone' };
  const token = settings.joinToken ?? readToken(settings);
  return { kind: 'join', addresses: join, ...(token === null ? {} : { token }) };
}

function readToken({ joinTokenFile, dataDirectory }: Settings): string | null {
  const token = readSecretFile('--join-token-file', joinTokenFile, dataDirectory)?.trim() ?? null;
  if (token === null || /^\S+$/.test(token)) return token;
  throw new CommandFailure(
    `--join-token-file: ${joinTokenFile ?? ''} contains no token (graveyar cluster invite)`,
    EXIT.usage,
  );
}
