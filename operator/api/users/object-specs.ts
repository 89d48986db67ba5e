/**
 * The schemas of the custom resources that declare an object of the store: a consumer group, a
 * server projection or an index.
 */
import * as z from 'zod';
import {
  GROUP_NAME_BYTES_MAX,
  GROUP_NUMBERS,
  GROUP_RANGES,
  WEBHOOK_RANGES,
} from '../../../src/domain/consumer-group.ts';
import { DELAY_MILLIS_MAX } from '../../../src/domain/due-at.ts';
import { secretName } from '../kubernetes-fields.ts';
import { rules } from '../member-settings.ts';
import { clusterReference, userStatus } from './graveyar-user.ts';

const text = (description: string): z.ZodExactOptional<z.ZodString> =>
  z.string().min(1).describe(description).exactOptional();
const flag = (description: string): z.ZodDefault<z.ZodBoolean> => z.boolean().default(false).describe(description);
const names = (description: string): z.ZodExactOptional<z.ZodArray<z.ZodString>> =>
  z.array(z.string()).min(1).describe(description).exactOptional();
const whole = ({ min, max }: Record<'min' | 'max', number>, description: string): z.ZodExactOptional<z.ZodInt> =>
  z.int().min(min).max(max).describe(description).exactOptional();

/** The API server drops a misspelt field, and what is left must not select everything. */
const EXACTLY_ONE = { minProperties: 1, maxProperties: 1 };
const SAME_NAME = rules({
  rule: 'has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)',
  message: 'name is immutable: create another resource',
});

const objectSpec = z.object({
  cluster: clusterReference,
  user: secretName.describe('The GraveyarUser in this namespace to which the object belongs.'),
  name: z
    .string()
    .max(GROUP_NAME_BYTES_MAX)
    .regex(/^[^*]+$/)
    .describe('Name in the store. Default: the name of the resource. Immutable.')
    .exactOptional(),
  adopt: flag(
    'Takes over an object that was made or changed by hand, or that another resource of this namespace leaves.',
  ),
  allowReset: z.int().min(0).default(0).describe('Raise this number to consent to one edit that needs a reset.'),
  deletionPolicy: z
    .enum(['Retain', 'Delete'])
    .default('Retain')
    .describe('Retain or Delete: what happens to the object when the resource is deleted.'),
});

/** The fields that all three kinds have. */
export type ObjectSpec = z.output<typeof objectSpec>;

const source = z.object({
  all: z.literal(true).describe('All events.').exactOptional(),
  stream: text('One stream.'),
  streamPrefix: text('Streams with this prefix.'),
  streamRegex: text('Streams that match.'),
  typePrefix: text('Event types with this prefix.'),
  typeRegex: text('Event types that match.'),
  query: z
    .array(z.object({ types: names('Any of these types.'), tags: names('All of these tags.') }))
    .min(1)
    .describe('Events that match any item.')
    .exactOptional(),
});

const numbers = GROUP_NUMBERS.map(
  (name) => [name, whole(GROUP_RANGES[name], `Default: ${GROUP_RANGES[name].standard}.`)] as const,
);

const settings = z.object({
  strategy: z
    .enum(['ordered', 'by-tag', 'round-robin', 'single'])
    .describe('ordered (the default), by-tag, round-robin or single.')
    .exactOptional(),
  tagPrefix: text('Selects the tag for by-tag.'),
  parkedPolicy: z
    .enum(['continue', 'hold'])
    .describe(
      'hold or continue. Default: hold for a new group with the strategy ordered or by-tag. An existing group keeps its policy.',
    )
    .exactOptional(),
  delayMillis: whole(
    { min: 1, max: DELAY_MILLIS_MAX },
    'Delivers each event at this age. Adding or removing the delay needs a reset.',
  ),
  dueAt: z
    .object({
      data: text('The path of the field in the data.'),
      metadata: text('The path of the field in the metadata.'),
      offsetMillis: whole({ min: -DELAY_MILLIS_MAX, max: DELAY_MILLIS_MAX }, 'It is added to the time in the field.'),
    })
    .meta(rules({ rule: 'has(self.data) != has(self.metadata)', message: 'dueAt needs either data or metadata' }))
    .describe('Delivers each event at the time in one of its fields. Any change needs a reset.')
    .exactOptional(),
  ...Object.fromEntries(numbers),
});

const webhook = z.object({
  url: text('The receiver, which config.webhookAllow of the cluster must allow. Default: the key url of the Secret.'),
  secretName: secretName.describe(
    'A Secret in this namespace with the key secret, and optionally url, ca.crt and headers (lines of "Name: value").',
  ),
  batchMax: whole(WEBHOOK_RANGES.batchMax, 'The most events in a request.'),
  requestsMax: whole(WEBHOOK_RANGES.requestsMax, 'The most requests at once.'),
  overlapMillis: whole(WEBHOOK_RANGES.overlapMillis, 'How long a replaced secret still signs.'),
  refusals: z.array(z.int().min(400).max(599)).describe('The statuses that blame the event.').exactOptional(),
});

export const groupSpec = objectSpec
  .extend({
    source: source
      .meta(EXACTLY_ONE)
      .describe('Exactly one selection of events. A change needs a reset, unless a query only gains types.'),
    from: z
      .enum(['Start', 'End'])
      .default('Start')
      .describe('Start or End: where a new or reset consumer group begins.'),
    settings: settings.describe('The settings, by their names in the SDK.').exactOptional(),
    webhook: webhook.describe('Lets the server push the events.').exactOptional(),
  })
  .meta(SAME_NAME)
  .describe('Desired state of the consumer group.');

export const projectionSpec = objectSpec
  .extend({
    script: z.string().min(1).describe('JavaScript or TypeScript. A change needs a reset, or keepStates.'),
    version: whole(
      { min: 1, max: Number.MAX_SAFE_INTEGER },
      'Raise it with each change of the script. A lower version than the store has changes no script.',
    ),
    emit: flag('Lets the script call emit and linkTo.'),
    kurrentRules: flag("Runs the script under KurrentDB's rules. A change counts as a change of the script."),
    keepStates: flag('Lets a changed script go on with the states and the position.'),
    stopped: flag('Stops the projection.'),
  })
  .meta(SAME_NAME)
  .describe('Desired state of the server projection.');

export const indexSpec = objectSpec
  .extend({
    field: z
      .object({ data: text('A path in the data, such as customer.id.'), metadata: text('A path in the metadata.') })
      .meta(EXACTLY_ONE)
      .describe('Exactly one path. A change needs a reset.'),
    types: names('The event types to index. Default: all. A change needs a reset.'),
  })
  .meta(SAME_NAME)
  .describe('Desired state of the index.');

export const objectStatus = z
  .object({
    observedGeneration: userStatus.shape.observedGeneration,
    state: text('The state in the store.'),
    lag: z
      .int()
      .describe('Events that a consumer group has yet to handle, or else positions. Updated each minute.')
      .exactOptional(),
    parked: z.int().describe('The parked events of a consumer group.').exactOptional(),
    conditions: userStatus.shape.conditions
      .unwrap()
      .describe('Ready: the object is as declared, and works. Stalled: somebody must correct a mistake.')
      .exactOptional(),
  })
  .describe('Observed state of the object.');

/** `status` of all three kinds. */
export type ObjectStatus = z.output<typeof objectStatus>;
