/**
 * `graveyar erase`: forgets a person or a tenant, by a tag, a value or a prefix of stream ids.
 */
import type { Command } from 'commander';
import { checkReach } from '../../client/erasure.ts';
import type { ErasedMatches, EraseSelector, GraveyarClient } from '../../client/index.ts';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { APPENDED_MEANWHILE, describeMatches, NOT_SCANNED } from '../../domain/removal/erasure-advice.ts';
import { selectsNothing } from '../../domain/removal/erasure-sum.ts';
import { describeTypeFields } from '../../domain/removal/type-fields.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { printable } from '../../lib/text/printable.ts';
import { matchOf } from '../events/search-flags.ts';
import { CommandProgress } from '../progress.ts';
import { addServerFlags, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { write } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { confirm } from './confirm.ts';
import { addWaitFlags, followErasure, REASON_HELP, requesterOf } from './erase-command.ts';
import type { WaitFlags } from './erase-command.ts';
import { addFieldFlags, describeLoss, fieldsOption } from './field-flags.ts';
import type { FieldFlags } from './field-flags.ts';

type SelectorFlags = Partial<Record<'tag' | 'streamPrefix' | 'data' | 'metadata', readonly string[]>>;

interface Flags extends ServerFlags, SelectorFlags, FieldFlags, WaitFlags {
  readonly within?: string;
  readonly reason?: string;
  readonly dryRun?: boolean;
  readonly scan?: boolean;
  readonly yes?: boolean;
}

type Request = Flags & { readonly requestedBy: string };

export function addEraseCommand(program: Command, terminal: Terminal): void {
  const command = addServerFlags(
    program.command('erase').description('erase the events of a person or a tenant for good'),
  )
    .option('--tag <tag>', 'erase the events with this tag', listArgument)
    .option('--data <key=value>', 'erase the events with this value in their JSON data: customer.id=7', listArgument)
    .option('--metadata <key=value>', 'like --data, for the metadata; commas separate alternative keys', listArgument)
    .option('--stream-prefix <prefix>', 'erase all streams whose ids begin with this, deleted ones too', listArgument)
    .option('--within <prefix>', 'look for the tag or value only in streams whose ids begin with this')
    .option('--reason <text>', REASON_HELP)
    .option('--dry-run', 'erase nothing, and list the streams that match')
    .option('--scan', 'search all events in spite of an index, to count those that nearly match')
    .option('--yes', 'do not ask for confirmation');
  addWaitFlags(addFieldFlags(command)).action((flags: Flags) => {
    const selector = selectorOf(flags);
    if ((flags.reason ?? flags.dryRun) === undefined)
      throw new CommandFailure('give --reason or --dry-run', EXIT.usage);
    return withClient(flags, terminal, (client, connection) =>
      erase(client, selector, { ...flags, requestedBy: requesterOf(connection) }, terminal),
    );
  });
}

function selectorOf({ tag = [], streamPrefix = [], data = [], metadata = [], within }: Flags): EraseSelector {
  const [selector, ...others] = [
    ...tag.map((text) => ({ tag: text })),
    ...streamPrefix.map((text) => ({ streamPrefix: text })),
    ...data.map((text) => ({ data: matchOf('--data', text) })),
    ...metadata.map((text) => ({ metadata: matchOf('--metadata', text) })),
  ];
  if (selector !== undefined && others.length === 0) return within === undefined ? selector : { ...selector, within };
  const rule =
    'give exactly one --tag, --data, --metadata or --stream-prefix; --within limits a tag or value to a prefix';
  throw new CommandFailure(rule, EXIT.usage);
}

async function erase(
  client: GraveyarClient,
  selector: EraseSelector,
  flags: Request,
  terminal: Terminal,
): Promise<void> {
  const only = 'fields' in fieldsOption(flags) ? `${describeLoss(flags)}, where present, of ` : '';
  if (flags.dryRun === true) {
    const found = await run(client, selector, flags, terminal);
    for (const streamId of found.streamIds) await write(terminal.stdout, `${printable(streamId)}\n`);
    await write(terminal.stdout, describeTypes(found));
    return write(terminal.stdout, `dry run: would erase ${only}${describeMatches(found)}\n`);
  }
  if (flags.yes !== true) {
    const found = await run(client, selector, { ...flags, dryRun: true }, terminal);
    terminal.stderr.write(describeTypes(found));
    await confirm(`Erase for good ${describeLoss(flags)} of ${describeMatches(found)}?`, flags, terminal);
  }
  const erased = await run(client, selector, flags, terminal);
  await write(terminal.stdout, `erased: ${only}${describeMatches(erased)}\n${describeTypes(erased)}`);
  // A wait would end with words of success.
  if (erased.appendedMeanwhile) throw new CommandFailure(APPENDED_MEANWHILE);
  if (flags.wait === true) checkReach(erased);
  const scope = selectsNothing(erased) ? 'earlier' : 'limited';
  if (erased.position !== null) await followErasure(client, erased.position, flags, terminal, scope);
}

function describeTypes({ types = [] }: ErasedMatches): string {
  return types.map((one) => `${printable(describeTypeFields(one))}\n`).join('');
}

async function run(
  client: GraveyarClient,
  selector: EraseSelector,
  { reason, requestedBy, dryRun = false, scan = false, ...flags }: Request,
  { clock, stderr, interrupted: signal }: Terminal,
): Promise<ErasedMatches> {
  let remark = '';
  const progress = new CommandProgress({ clock, stream: stderr, unit: 'events', remark: () => printable(remark) });
  const result = await client
    .eraseMatching(selector, {
      reason,
      requestedBy,
      ...fieldsOption(flags),
      dryRun,
      scan,
      signal,
      onProgress: ({ events, fraction, advice }) => {
        progress.update(events, fraction);
        remark = advice ?? remark;
      },
    })
    .finally(() => progress.finish());
  for (const warning of result.warnings.filter((one) => dryRun || one !== APPENDED_MEANWHILE)) {
    stderr.write(`warning: ${printable(warning)}${warning === NOT_SCANNED ? ': add --scan' : ''}\n`);
  }
  return result;
}
