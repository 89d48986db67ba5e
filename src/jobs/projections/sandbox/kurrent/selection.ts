/**
 * The events that reach a script under KurrentDB's rules.
 */
import type { RecordedEvent } from '../../../../domain/event.ts';
import { SYSTEM_PREFIX } from '../../../../domain/removal/stream-metadata.ts';
import type { SentEvent } from '../messages.ts';
import type { ScriptInput } from '../script.ts';
import { Selection } from '../selection.ts';

export class KurrentSelection extends Selection {
  /** A linked event has the time of its link, and binary data arrives as text, however garbled. */
  override toSent(event: RecordedEvent, input: ScriptInput, index: number): SentEvent {
    const sent = super.toSent(event, input, index);
    const mustBeJson = sent.kind === 'json' && event.contentType !== '';
    const isGarbled = sent.data === null && (sent.kind === 'other' || (sent.kind === 'json' && !mustBeJson));
    const data = isGarbled ? new TextDecoder().decode(event.data) : sent.data;
    return { ...sent, createdAt: input.createdAt, data, mustBeJson };
  }

  protected override mustBeNamed(streamId: string): boolean {
    return streamId.startsWith(SYSTEM_PREFIX);
  }
}
