// A listener hears of an abort once, whether it comes before or after the listener.
import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import { onAbort, whenAborted } from '../../../../src/lib/flow/abort.ts';

it('calls a listener for a later abort and for an earlier one, but not after its removal', async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const heard: string[] = [];
  onAbort(signal, () => heard.push('before'));
  onAbort(signal, () => heard.push('removed'))();
  onAbort(undefined, () => heard.push('without a signal'))();
  const aborted = whenAborted(signal);
  expect(heard).toEqual([]);
  controller.abort();
  onAbort(signal, () => heard.push('after'));
  await Promise.all([aborted, whenAborted(signal)]);
  expect(heard).toEqual(['before', 'after']);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
