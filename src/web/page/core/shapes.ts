/**
 * The parts of the HTTP API's answers that the page uses. `proto/graveyar/v1` describes the fields.
 */
import type { ErasedFields } from '../../../domain/removal/erased-fields.ts';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import type { SearchFindings } from '../../../domain/query/search-findings.ts';
import type { StreamAcl } from '../../../domain/removal/metadata-document.ts';
import type { SnapshotProgress } from '../../../domain/stuck-member.ts';
import type { StoredGrant } from '../../../domain/access/role.ts';

export interface Me {
  readonly authentication: boolean;
  readonly user?: string;
  readonly by?: string;
  readonly roles: readonly string[];
  readonly administrator: boolean;
  readonly grants: readonly StoredGrant[];
  /** The lists that admit the user, by the entry of the default ACL. */
  readonly defaultAcl?: Readonly<Record<string, readonly string[]>>;
  readonly endpoint: string;
  readonly tls: boolean;
  readonly storage: string;
  readonly awaitsImport: boolean;
  readonly lineage?: string | undefined;
}

/**
 * An event as the API returns it with `payloads=text`. A length is given only if the payload was
 * cut.
 */
export interface StoredEvent {
  readonly id: string;
  readonly type: string;
  readonly contentType: string;
  readonly tags: readonly string[];
  readonly streamId: string;
  readonly revision: number;
  readonly position: number;
  readonly createdAt: string;
  readonly erased: boolean;
  readonly erasedFields?: ErasedFields;
  readonly dataText?: string;
  readonly dataBase64?: string;
  readonly dataBytes?: number;
  readonly metadataText?: string;
  readonly metadataBase64?: string;
  readonly metadataBytes?: number;
}

export interface EventPage {
  readonly events: readonly StoredEvent[];
  readonly next?: number;
  /** A search says how many positions this page has passed, and how many are left. */
  readonly examined?: number;
  readonly remaining?: number;
  readonly count?: number;
  readonly findings?: SearchFindings;
  /** A slow search says which index would help. */
  readonly advice?: string | undefined;
  readonly store?: { readonly clusterId: string; readonly lineage: string };
}

export interface StreamPageJson {
  readonly streams: readonly { streamId: string; lastRevision: number; lastPosition: number }[];
  readonly nextPageToken: string;
}

export interface MetadataJson {
  readonly maxCount?: number | undefined;
  readonly maxAgeSeconds?: number | undefined;
  readonly truncateBefore?: number | undefined;
  readonly acl?: { readonly [List in keyof StreamAcl]?: readonly string[] } | undefined;
  readonly custom?: string;
}

export interface Member {
  readonly id: number;
  readonly name: string;
  readonly clientAddress: string;
  readonly role: string;
  readonly active?: boolean;
  readonly matchIndex?: number;
  readonly caughtUp?: boolean;
  readonly quarantine: string;
  readonly disk?: {
    readonly level: string;
    readonly freeBytes: number;
    readonly reserveBytes: number;
    readonly slowSyncMillis?: number;
  };
  readonly version?: string;
  readonly stuck?: string;
  readonly snapshot?: SnapshotProgress;
  readonly cannotRun?: readonly string[];
}

/** A period. Both ends are in microseconds since the epoch. */
export interface PeriodJson {
  readonly from: number;
  readonly to: number;
}

export interface ClusterStateJson {
  readonly clusterId: string;
  readonly memberId: number;
  readonly term: number;
  readonly leaderId?: number;
  readonly events: number;
  readonly members: readonly Member[];
  readonly quarantine: string;
  readonly sharesDatabase?: boolean;
  readonly stuck?: string;
  readonly snapshot?: SnapshotProgress;
  readonly risks: readonly string[];
  readonly archive?: {
    readonly target: string;
    readonly oldestUnarchivedMillis: number;
    readonly archivedEvents: number;
    readonly secondsLeft?: number;
    readonly restorable?: PeriodJson;
    readonly lost: readonly PeriodJson[];
    readonly error: string;
  };
}

export interface Server {
  readonly name: string;
  readonly version: string;
  readonly startedAt: string;
  readonly now: string;
  readonly notReady: string | null;
  readonly certificates: readonly { readonly for: string; readonly expiresAt: string; readonly usable: boolean }[];
}

export interface FilterJson {
  readonly streamPrefix?: string;
  readonly typePrefix?: string;
  readonly streamRegex?: string;
  readonly typeRegex?: string;
  readonly query?: { readonly items: readonly { readonly types: string[]; readonly tags: string[] }[] };
  readonly search?: { readonly conditions: readonly FilterJson[] };
}

export interface Group {
  readonly id?: string;
  readonly name: string;
  readonly source: {
    readonly streamId?: string;
    readonly all?: { readonly filter?: FilterJson; readonly includeSystem: boolean };
  };
  readonly settings: GroupSettings;
  readonly consumers: readonly { readonly name: string; readonly inFlight: number }[];
  readonly inFlight: number;
  readonly delayed: number;
  readonly parked: number;
  readonly lagEvents: number;
  readonly lagMillis: number;
  readonly sourceWarning?: string;
  readonly startWarning?: string;
  readonly stopped?: boolean;
  readonly replaying?: number;
  readonly nextDueTime?: string;
  readonly waitingEvents?: number;
  readonly removedEvents?: number;
  readonly possiblyRemovedEvents?: number;
  readonly lagIsUpperBound: boolean;
  readonly stall?: { readonly message: string };
  readonly webhook?: WebhookJson;
}

export interface WebhookJson {
  readonly url: string;
  readonly headerNames: readonly string[];
  readonly hasAuthority: boolean;
  readonly batchMax: number;
  readonly requestsMax: number;
  readonly refusals: readonly number[];
  readonly owner: string;
  readonly overlapMillis: number;
  readonly version: string;
  readonly hasAccepted?: boolean;
  readonly acceptedRequests?: number;
  readonly lastAcceptedAt?: string;
}

export interface RoleJson {
  readonly name: string;
  readonly grants: readonly StoredGrant[];
  readonly builtIn: boolean;
  readonly version?: string;
}

export interface UserJson {
  readonly name: string;
  readonly roles: readonly string[];
  readonly hasPassword: boolean;
  readonly disabled?: boolean;
  readonly version?: string;
}
