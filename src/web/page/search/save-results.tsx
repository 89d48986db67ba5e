/**
 * Saves all results of a search as a file, and gives the command for a larger one.
 */
import type { VNode } from 'preact';
import type { Command } from '../core/command.ts';
import { download } from '../core/download.ts';
import { size } from '../core/format.ts';
import { filterFlags } from '../events/event-list.tsx';
import { isFiltered } from '../events/read-events.ts';
import type { Source } from '../events/read-events.ts';
import { CommandLine, CommandVariables } from '../parts/copy.tsx';
import { Select } from '../parts/form.tsx';
import type { EventField } from './fields.ts';
import { FILE_BYTES_MAX, ResultFile } from './result-file.ts';
import { ScanStatus, useScan } from './scan.tsx';
import { Warnings } from './warnings.tsx';

const WHOLE_EVENTS = { limit: 1000, payloadBytesMax: Number.MAX_SAFE_INTEGER };
const FORMATS = { jsonl: 'JSON Lines, exactly as stored', csv: 'CSV, with your columns' };

/** The content of the dialog. Closing it cancels the search, and saves nothing. */
export function SaveResults({ source, fields }: { source: Source; fields: readonly EventField[] }): VNode {
  const scan = useScan(source);
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (scan.isRunning) {
      scan.cancel();
      return;
    }
    const format = new FormData(event.target as HTMLFormElement).get('format') as keyof typeof FORMATS;
    const file = new ResultFile(format, fields);
    scan.start('events', WHOLE_EVENTS, ({ events, next }) => {
      file.add(events);
      if (next === undefined) download(`events.${format}`, file.chunks);
    });
  };
  return (
    <>
      <p>
        The file gets all results, oldest first, and may have up to {size(FILE_BYTES_MAX)}. A later erasure does not
        reach it.
      </p>
      <form class="filters" onSubmit={onSubmit}>
        <Select label="Format" name="format" options={FORMATS} />
        <button class="solid">{scan.isRunning ? 'Cancel' : 'Save'}</button>
      </form>
      <p class="note">
        In CSV, an apostrophe precedes text that looks like a formula. Spreadsheets round numbers of over 15 digits,
        unless you import them as text.
      </p>
      <ScanStatus of={scan} done="saved" />
      {scan.state?.status === 'done' && <Warnings findings={scan.state.findings} isEmpty={scan.state.count === 0} />}
      <h3>JSON Lines of any size</h3>
      <CommandLine command={exportCommand(source)} />
      <CommandVariables />
    </>
  );
}

function exportCommand(source: Source): Command {
  const flags = filterFlags(source);
  // An export leaves out system events. Without a filter or --partial, it needs the backup right.
  if (source.includeSystem) return { verb: 'read', flags: { all: true, json: true, ...flags } };
  return { verb: 'export', name: 'events.jsonl', flags: { ...flags, partial: !isFiltered(source) } };
}
