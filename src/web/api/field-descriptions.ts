/**
 * What the OpenAPI description says about a field besides its type: its text, its bounds, and
 * whether a request needs it. Fields are named `Message.jsonName`.
 *
 * Invariant: this file only describes. The methods validate, and a test compares both.
 */
import type { DescField } from '@bufbuild/protobuf';
import { GROUP_NAME_BYTES_MAX, GROUP_RANGES, WEBHOOK_RANGES } from '../../domain/consumer-group.ts';
import { DELAY_MILLIS_MAX } from '../../domain/due-at.ts';
import { limits } from '../../domain/limits.ts';
import { trialLimits } from '../../domain/projection-trial.ts';
import { BUILT_IN_NAMES, INDEX_NAME } from '../../domain/validate/index-changes.ts';
import { TOKEN_MAX_MILLIS } from '../../grpc/native/access-methods.ts';
import { FILTER_BYTES, SELECTED_IDS_MAX } from '../../grpc/native/consumer-groups/parked-messages.ts';
import { STORE_ID_BYTES_MAX } from '../../grpc/native/store-identity.ts';
import { NAME, TOKEN_ID } from '../../security/accounts/accounts.ts';
import { ACTIONS } from '../../domain/access/role.ts';
import { fieldComments } from '../../wire/gen/field-comments.ts';
import type { JsonSchema } from '../json/field-forms.ts';

const REQUIRED = new Set([
  'AddGroupTypesRequest.filter',
  'AppendEventRequest.events',
  'AppendEventRequest.streamId',
  'ChangePasswordRequest.currentPassword',
  'ChangePasswordRequest.newPassword',
  'ChangeRoleRequest.expectedVersion',
  'ChangeUserRequest.expectedVersion',
  'CreateGroupRequest.name',
  'CreateIndexRequest.name',
  'CreateProjectionRequest.name',
  'CreateProjectionRequest.script',
  'CreateTokenRequest.user',
  'CreateWebhookRequest.group',
  'CreateWebhookRequest.webhook',
  'DeleteStreamRequest.streamId',
  'DiscardParkedRequest.selection',
  'EnsureProjectionRequest.script',
  'EnsureProjectionRequest.version',
  'EraseStreamRequest.reason',
  'Event.type',
  'Grant.streams',
  'Query.items',
  'ReplaceProjectionRequest.etag',
  'SetDefaultAclRequest.document',
  'SetDefaultAclRequest.stream',
  'SetStreamMetadataRequest.metadata',
  'SkipProjectionEventRequest.position',
  'StoreIdentity.clusterId',
  'StoreIdentity.lineage',
  'SwitchIndexRequest.on',
  'TryProjectionRequest.script',
]);

const text = (minLength: number, maxLength: number): JsonSchema => ({ type: 'string', minLength, maxLength });
const ranges = (
  message: string,
  all: Readonly<Record<string, { min: number; max: number }>>,
): Record<string, JsonSchema> =>
  Object.fromEntries(
    Object.entries(all).map(([name, { min, max }]) => [`${message}.${name}`, { minimum: min, maximum: max }]),
  );
const groupName = text(1, GROUP_NAME_BYTES_MAX);
const indexName = { ...text(1, limits.indexNameBytes), pattern: INDEX_NAME.source };
const accountName = { type: 'string', pattern: NAME.source };
/** The minimum is a setting of the server. */
const password = text(1, limits.passwordBytes);
const aclNames = { maxItems: limits.aclNames, items: text(1, limits.aclNameBytes) };
const queryTags = { maxItems: limits.queryItemTags, items: text(1, limits.tagBytes) };
const queryTypes = { maxItems: limits.queryItemTypes, items: text(1, limits.eventTypeBytes) };
const UUID = '[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}';

/** The bounds in requests. A name without a message stands for that field in all other messages. */
const BOUNDS: Readonly<Record<string, JsonSchema>> = {
  streamId: text(1, limits.streamIdBytes),
  group: groupName,
  id: { pattern: `^(${UUID})?$` },
  pageSize: { maximum: limits.pageSize },
  reason: text(1, limits.erasureReasonBytes),
  requestedBy: text(0, limits.erasureRequesterBytes),
  'EraseMatchingRequest.reason': text(0, limits.erasureReasonBytes),
  'FieldErasure.reason': text(0, limits.erasureReasonBytes),
  'AppendEventRequest.events': { minItems: 1, maxItems: limits.eventsPerAppend },
  'AppendTransactionRequest.appends': { maxItems: limits.streamsPerTransaction },
  'EnsureProjectionRequest.version': { minimum: 1 },
  'AppendTransactionRequest.deletions': { maxItems: limits.streamsPerTransaction },
  'ChangePasswordRequest.newPassword': password,
  'ChangeRoleRequest.expectedVersion': { pattern: `^(none|${UUID})$` },
  'ChangeRoleRequest.grants': { maxItems: limits.grantsPerRole },
  'ChangeRoleRequest.name': accountName,
  'ChangeUserRequest.expectedVersion': { pattern: `^(none|${UUID})$` },
  'ChangeUserRequest.name': accountName,
  'ChangeUserRequest.password': password,
  'ChangeUserRequest.roles': { maxItems: limits.rolesPerUser },
  'CreateGroupRequest.name': groupName,
  'CreateIndexRequest.data': text(1, limits.searchKeyBytes),
  'CreateIndexRequest.metadata': text(1, limits.searchKeyBytes),
  'CreateIndexRequest.name': indexName,
  'CreateIndexRequest.types': { minItems: 1, maxItems: limits.indexTypes, items: text(1, limits.eventTypeBytes) },
  'CreateProjectionRequest.name': text(1, limits.projectionNameBytes),
  'CreateTokenRequest.description': text(0, limits.tokenDescriptionBytes),
  'CreateTokenRequest.user': accountName,
  'CreateTokenRequest.validMillis': { maximum: TOKEN_MAX_MILLIS },
  'CreateWebhookRequest.group': {},
  'DeleteGroupRequest.name': groupName,
  'DropIndexRequest.name': indexName,
  'EraseEventsRequest.ranges': { maxItems: limits.erasureRanges },
  'Event.contentType': text(0, limits.contentTypeBytes),
  'CreateTokenRequest.requestId': { pattern: `^${UUID}$` },
  'Event.id': { pattern: `^${UUID}$` },
  'Event.tags': { maxItems: limits.tagsPerEvent, items: text(1, limits.tagBytes) },
  'Event.type': text(1, limits.eventTypeBytes),
  'Filter.streamPrefix': text(1, limits.streamIdBytes),
  'Filter.streamRegex': text(1, limits.nameListBytes),
  'Filter.typePrefix': text(1, limits.eventTypeBytes),
  'Filter.typeRegex': text(1, limits.nameListBytes),
  'GetGroupRequest.name': groupName,
  'Grant.actions': { items: { type: 'string', enum: ACTIONS } },
  'Grant.streams': text(1, limits.streamIdBytes),
  'DueAt.data': text(1, limits.searchKeyBytes),
  'DueAt.metadata': text(1, limits.searchKeyBytes),
  'DueAt.offsetMillis': { minimum: -DELAY_MILLIS_MAX, maximum: DELAY_MILLIS_MAX },
  'GroupSettings.delayMillis': { maximum: DELAY_MILLIS_MAX },
  'GroupSettings.tagPrefix': text(0, limits.tagBytes),
  'ItemWithFields.data': { maxItems: limits.queryFields },
  'ItemWithFields.metadata': { maxItems: limits.queryFields },
  'ItemWithFields.tags': queryTags,
  'ItemWithFields.types': queryTypes,
  'ListFatesRequest.after': text(0, limits.streamIdBytes),
  'ListGroupsRequest.after': text(0, limits.streamIdBytes),
  'ListStreamsRequest.prefix': text(0, limits.streamIdBytes),
  'MetadataValue.keys': { maxItems: limits.searchKeys, items: text(1, limits.searchKeyBytes) },
  'MetadataValue.value': text(0, limits.searchTextBytes),
  'ParkedFilter.reason': text(1, FILTER_BYTES.reason),
  'ParkedFilter.stream': text(1, FILTER_BYTES.stream),
  'ParkedFilter.type': text(1, FILTER_BYTES.type),
  'ParkedSelection.ids': { maxItems: SELECTED_IDS_MAX },
  'Query.items': { minItems: 1, maxItems: limits.queryItems },
  'QueryItem.tags': queryTags,
  'QueryItem.types': queryTypes,
  'RevokeTokenRequest.id': { pattern: TOKEN_ID.source },
  'SearchCondition.correlationId': text(1, limits.searchTextBytes),
  'SearchCondition.eventId': { pattern: `^${UUID}$` },
  'SearchCondition.text': text(1, limits.searchTextBytes),
  'SeekGroupRequest.id': { pattern: `^${UUID}$` },
  'SeekGroupRequest.name': groupName,
  'SetRoleRequest.grants': { maxItems: limits.grantsPerRole },
  'SetRoleRequest.name': accountName,
  'SetUserRequest.name': accountName,
  'SetUserRequest.password': password,
  'SetUserRequest.roles': { maxItems: limits.rolesPerUser },
  'StartGroupRequest.name': groupName,
  'AddGroupTypesRequest.name': groupName,
  'StopGroupRequest.name': groupName,
  'StoreIdentity.clusterId': text(1, STORE_ID_BYTES_MAX),
  'StoreIdentity.lineage': text(1, STORE_ID_BYTES_MAX),
  'StreamAcl.delete': aclNames,
  'StreamAcl.metadataRead': aclNames,
  'StreamAcl.metadataWrite': aclNames,
  'StreamAcl.read': aclNames,
  'StreamAcl.write': aclNames,
  'StreamMetadata.maxAgeSeconds': { minimum: 1 },
  'StreamMetadata.maxCount': { minimum: 1 },
  'SwitchIndexRequest.name': { enum: BUILT_IN_NAMES },
  'TryProjectionRequest.limit': { minimum: 1, maximum: trialLimits.steps },
  'UpdateGroupRequest.name': groupName,
  ...ranges('GroupSettings', GROUP_RANGES),
  ...ranges('WebhookSettings', WEBHOOK_RANGES),
};

/** Replaces comments of the protos that do not hold for JSON, or that need their surroundings. */
const TEXTS: Readonly<Record<string, string>> = {
  'EraseEventsRequest.all': 'Erases all events that the stream has now. A request needs either this or ranges.',
  'EraseEventsRequest.reason': 'Why, for the audit. It is kept forever. A request needs either this or fields.reason.',
  'CreateGroupRequest.source':
    'What it delivers: either streamId or all. Required without a delay. Later, its filter can only gain types.',
  'Event.id': 'UUID by which the server recognises a retry; unique within the stream. Not set: a random one.',
  'GroupSettings.parkedPolicy':
    'For ordered and by-tag: whether later events are delivered or held after a parked one. Default: hold.',
  'GroupSettings.strategy': 'How events are shared among the consumers. Default: ordered.',
  'ParkedSelection.ids': 'Only these parked events. An empty list selects none. Not set: any. Unknown ids are ignored.',
  'RevisionRange.from': 'The first revision. Not set: 0.',
  'RevisionRange.to': 'The last revision, not below from. Not set: 0.',
};

/** Returns whether a request is refused if it has the field's message, but not the field. */
export function isRequired(field: DescField): boolean {
  return REQUIRED.has(nameOf(field));
}

/** Returns the keywords that narrow the schema of the field in a request. */
export function boundsOf(field: DescField): JsonSchema {
  return BOUNDS[nameOf(field)] ?? BOUNDS[field.jsonName] ?? {};
}

/** Returns the field's comment in the protos, with names and times as JSON has them. */
export function descriptionOf(field: DescField): string {
  const own = TEXTS[nameOf(field)] ?? fieldComments[nameOf(field)] ?? '';
  const [, other = ''] = /^(?:See|As in) (\w+)\.$/.exec(own) ?? [];
  const comment = fieldComments[`${other}.${field.jsonName}`] ?? own;
  return comment
    .replace(/,? in microseconds since (the epoch|1970\S+Z)/, '')
    .replaceAll('no_stream', 'no-stream')
    .replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

function nameOf({ parent, jsonName }: DescField): string {
  return `${parent.typeName.replace('graveyar.v1.', '')}.${jsonName}`;
}
