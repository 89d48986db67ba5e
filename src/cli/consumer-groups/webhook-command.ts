/**
 * `graveyar groups webhook`, and the flags that it shares with `graveyar groups create`. Secrets
 * come from files, because every user of a machine can list the flags of a process.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import type { WebhookSettings } from '../../client/index.ts';
import { parseDuration } from '../../runtime/config/duration.ts';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { secretText } from '../../lib/text/secret-text.ts';
import { addServerFlags, countArgument, durationArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';

export interface WebhookFlags {
  readonly webhook?: string;
  readonly secretFile?: string;
  readonly headersFile?: string;
  readonly receiverCa?: string;
  readonly batch?: number;
  readonly requests?: number;
  readonly refusals?: readonly string[];
}

interface ChangeFlags extends ServerFlags, WebhookFlags {
  readonly url?: string;
  readonly rotateSecret?: boolean;
  readonly overlap?: number;
  readonly remove?: boolean;
}

/** Adds the flags that both commands have. */
export function addWebhookFlags(command: Command): Command {
  return command
    .option('--secret-file <path>', "file with the webhook's signing secret (default: generate and print a secret)")
    .option('--headers-file <path>', 'file with extra headers for the webhook, one "Name: value" on each line')
    .option('--receiver-ca <path>', "PEM file with the authorities to trust for the webhook's receiver")
    .option('--batch <count>', 'maximum number of events in a request of the webhook (default: 1)', countArgument)
    .option('--requests <count>', 'maximum number of concurrent requests of the webhook (default: 16)', countArgument)
    .option(
      '--refusals <statuses>',
      'HTTP statuses that blame the event and never the receiver; repeatable (default: 400,409,413,422)',
      listArgument,
    );
}

export function addWebhookCommand(groups: Command, terminal: Terminal): void {
  const command = groups
    .command('webhook')
    .description('add, change or remove the webhook of a consumer group; without flags, become its owner and resume it')
    .argument('<name>')
    .option('--url <url>', 'push the events to this URL')
    .option('--rotate-secret', 'generate and print a new signing secret')
    .option('--overlap <duration>', 'how long the previous secret also signs (default: 24h)', overlapArgument)
    .option('--remove', 'remove the webhook, and keep the consumer group');
  addServerFlags(addWebhookFlags(command)).action((name: string, flags: ChangeFlags) =>
    withClient(flags, terminal, async ({ groups: client }) => {
      const options = { signal: terminal.interrupted };
      const { url, overlap: overlapMillis, rotateSecret } = flags;
      const given = { ...settingsOf(flags), ...(url !== undefined && { url }), overlapMillis };
      if (flags.remove === true) {
        if (hasAny({ ...given, rotateSecret })) throw new CommandFailure('--remove takes no settings', EXIT.usage);
        await client.removeWebhook(name, options);
        return write(terminal.stdout, `removed the webhook: ${name}\n`);
      }
      const needsSecret = rotateSecret === true || (await client.get(name, options)).webhook === undefined;
      const settings = { ...(needsSecret && { secret: newSecret() }), ...given };
      await client.setWebhook(name, settings, options);
      return write(terminal.stdout, `updated: ${name}\n${secretLine(settings, flags)}`);
    }),
  );
}

/** Returns the webhook of a new consumer group, if the flags ask for one. */
export function newWebhook(flags: WebhookFlags): WebhookSettings | undefined {
  const given = settingsOf(flags);
  if (flags.webhook !== undefined) return { url: flags.webhook, secret: newSecret(), ...given };
  if (hasAny(given)) throw new CommandFailure('the settings of a webhook need --webhook with its URL', EXIT.usage);
  return undefined;
}

/** Returns the line that shows a generated secret, or empty text. */
export function secretLine(settings: Partial<WebhookSettings> | undefined, { secretFile }: WebhookFlags): string {
  return settings?.secret === undefined || secretFile !== undefined ? '' : `secret (shown once): ${settings.secret}\n`;
}

/** Unlike other durations, an overlap may be zero. */
function overlapArgument(text: string): number {
  return text === '0' || parseDuration(text) === 0 ? 0 : durationArgument(text);
}

function newSecret(): string {
  return `whsec_${randomBytes(32).toString('base64')}`;
}

function hasAny(settings: object): boolean {
  return Object.values(settings).some((value) => value !== undefined);
}

function settingsOf(flags: WebhookFlags): Partial<WebhookSettings> {
  const { secretFile, headersFile, receiverCa, refusals } = flags;
  return {
    ...(secretFile !== undefined && { secret: readText('--secret-file', secretFile).trim() }),
    ...(headersFile !== undefined && { headers: headersOf(readText('--headers-file', headersFile)) }),
    ...(receiverCa !== undefined && { authority: readText('--receiver-ca', receiverCa) }),
    batchMax: flags.batch,
    requestsMax: flags.requests,
    refusals: refusals?.flatMap((list) => list.match(/[^\s,]+/g) ?? []).map(Number),
  };
}

function headersOf(text: string): Record<string, string> {
  const headers = new Map<string, string>();
  for (const line of text.match(/\S.*/g) ?? []) {
    const [, name, value = ''] = /^([^:]+):(.*)$/.exec(line) ?? [];
    if (name === undefined || headers.has(name)) {
      const problem = `header ${headers.size + 1} is not like "Name: value", or repeats a name`;
      throw new CommandFailure(`--headers-file: ${problem}`, EXIT.usage);
    }
    headers.set(name, value.trim());
  }
  return Object.fromEntries(headers);
}

function readText(flag: string, path: string): string {
  try {
    return secretText(readFileSync(path));
  } catch (error) {
    throw new CommandFailure(`${flag}: ${errorMessage(error)}`, EXIT.usage, { cause: error });
  }
}
