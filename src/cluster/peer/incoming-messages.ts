/**
 * Receives the Raft messages of one member, in the order in which they were sent.
 */
import type { MessageReceiver } from '../transport.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import { FrameKind } from './frames/frame.ts';
import { expect } from './handshake/greeting.ts';
import { readMessages } from './frames/message-reader.ts';

/**
 * Never resolves. Rejects when a frame of another kind arrives, and when the connection ends. The
 * member then reconnects.
 */
export function receiveMessages(
  connection: FrameConnection,
  from: number,
  receiver: MessageReceiver,
  payloadMax: number,
): Promise<never> {
  connection.payloadMax = payloadMax;
  connection.onPartial = () => receiver.receiving?.(from);
  connection.keepAlive();
  return new Promise((_, reject) => {
    connection.onClosed(reject);
    connection.receive((frame) => {
      try {
        for (const message of readMessages(expect(frame, FrameKind.Messages).payload)) receiver.receive(message, from);
      } catch (error) {
        connection.receive(null);
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
  });
}
