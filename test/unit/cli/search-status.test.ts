// A search or a count says how far it has come, and how long it will still take.
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { SearchStatus } from '../../../src/cli/events/search-status.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it.each([
  [59, 'less than a minute left, searched 5 of 64 events'],
  [60, 'about 1 minute left'],
  [7200, 'about 2 hours left'],
  [172_800, 'about 2 days left'],
])('shows the time for %i more events', (remaining, text) => {
  const [clock, stream] = [new ManualClock(), new PassThrough()];
  const streams = { stdin: stream, stdout: stream, stderr: stream };
  const status = new SearchStatus(
    { ...streams, environment: {}, clock, interrupted: new AbortController().signal },
    {},
  );
  status.update({ next: 5, store: null, examined: 5, remaining });
  clock.advance(5000);
  expect(String(stream.read())).toContain(text);
});
