/**
 * The method ReadRecords: its request and its responses.
 */
import { notServing } from '../../domain/errors.ts';
import type { Backups, RecordBatch, RecordRead } from '../../storage/ports/backups.ts';
import { checksum } from '../../storage/record/checksum.ts';
import { groupBytesOf } from '../../storage/record/group.ts';
import { ReadRecordsRequest, ReadRecordsResponse } from '../../wire/gen/graveyar/v1/cluster.ts';
import { asBuffer, decodeRequest } from '../../wire/request-reader.ts';
import type { StreamingMethod } from '../calls/streaming-call.ts';
import { toStoreIdentity } from './store-identity.ts';

const NO_RECORDS = new Uint8Array(0);

/** Returns the method ReadRecords. Without `backups`, it refuses every call. */
export function readRecords(backups: Backups | undefined): StreamingMethod<RecordRead, RecordBatch> {
  return {
    read: (message) => {
      const { fromPosition = null, endPosition = null, store } = decodeRequest(ReadRecordsRequest, message);
      return { from: fromPosition, end: endPosition, store: toStoreIdentity(store, 'store') };
    },
    run: (read, signal, call) => {
      if (backups === undefined) throw notServing('this server offers no backups');
      call.target = read.from === null ? 'no records' : `records from position ${read.from}`;
      return backups.records(read, signal);
    },
    encode: ({ store, ancestors = [], end, currentAt, items, consistentFrom }) => {
      const records = items.length === 0 ? NO_RECORDS : groupBytesOf(items);
      const message = {
        store,
        endPosition: end,
        records: asBuffer(records),
        checksum: checksum(records),
        consistentFrom,
        currentAt,
      };
      return ReadRecordsResponse.encode({ ...message, ancestors: [...ancestors] }).finish();
    },
    // A backup may take hours, and continues on another member.
    endless: true,
  };
}
