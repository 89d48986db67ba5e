// The HTTP API writes every time as text, whether its field is signed or not.
import { expect, it } from 'vitest';
import { defined } from '../../../src/lib/assert.ts';
import { messageType } from '../../../src/web/json/descriptors.ts';
import { formOf } from '../../../src/web/json/field-forms.ts';

it.each(['RecordedEvent', 'AppendEventRequest'])('writes %s.createdAt as RFC 3339', (name) => {
  const form = formOf(defined(messageType(name).field['createdAt'], 'the field'));
  expect('write' in form && form.write(1_000_001n as never)).toBe('1970-01-01T00:00:01.000001Z');
});
