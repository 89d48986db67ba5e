/**
 * Compares the bundles that the next start would use with the pages. Changes nothing.
 */
import { Buffer } from 'node:buffer';
import { errorMessage } from '../../lib/error-message.ts';
import type { KeyValueReader } from '../key-value/key-value.ts';
import { BundleFiles } from '../state/bundles/bundle-files.ts';
import type { BundleDirectory } from '../state/bundles/bundle-files.ts';
import { expandBundle, recordsOf } from '../state/bundles/bundle.ts';
import type { BundlePlace } from '../state/bundles/bundle.ts';
import type { SavedIndex } from '../state/bundles/saved-index.ts';
import { RecordLoader } from '../state/load/load-records.ts';
import { ProblemList } from './problem-list.ts';

const PROBLEMS_KEPT = 10;

/** Returns the problems. `onProgress` gets the finished share. */
export async function checkBundles(
  directory: BundleDirectory,
  saved: SavedIndex,
  state: KeyValueReader,
  onProgress: (share: number) => void,
): Promise<ProblemList> {
  const problems = new ProblemList(PROBLEMS_KEPT);
  const report = (what: string, error: unknown): void => {
    const advice = `bundles are only copies, so delete ${directory.path} while the server is stopped`;
    problems.add('damaged', `${what}: ${errorMessage(error)}; ${advice}`);
  };
  const files = new BundleFiles(directory);
  try {
    await files.open(saved.starts, saved.end);
    let done = 0;
    for (const place of saved.places) {
      await compare(files, state, place).catch((error: unknown) =>
        report(`the bundle at offset ${place.offset}`, error),
      );
      onProgress(++done / saved.size);
    }
  } catch (error) {
    report('the files of the bundles', error);
  }
  await files.close();
  return problems;
}

async function compare(files: BundleFiles, state: KeyValueReader, place: BundlePlace): Promise<void> {
  const { streamNumber, firstRevision: first, count } = place;
  const records = recordsOf(expandBundle(place, (await files.read(place)) ?? new Uint8Array(0)));
  const streamId = records[0]?.streamId ?? '';
  const stream = { streamId, head: { streamNumber, lastRevision: Infinity, lastPosition: Infinity } };
  const items = await new RecordLoader(state, null).ofStream(stream, { first, last: first + count - 1 }, Infinity);
  const bytesOf = (all: readonly { readonly bytes: Uint8Array }[]): Buffer =>
    Buffer.concat(all.map((one) => one.bytes));
  if (!bytesOf(records).equals(bytesOf(items ?? []))) {
    throw new Error(`it differs from the revisions ${first} to ${first + count - 1} of the stream ${streamId}`);
  }
}
