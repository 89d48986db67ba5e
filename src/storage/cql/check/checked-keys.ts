/**
 * The event state in a CQL database as a check reads it. Writes stay in memory.
 */
import type { KeyValue, KeyValueEntry, ScanOptions } from '../../key-value/key-value.ts';
import { OverlayKeyValue } from '../../key-value/overlay-key-value.ts';
import { StoredRecord } from '../../record/record.ts';
import { keyKinds, keyText, pageKey, positionOfKey, tagKey, typeKey } from '../../state/keys.ts';
import type { KeyRange } from '../../state/keys.ts';
import { currentItems } from '../../state/state-view.ts';
import type { StateView } from '../../state/state-view.ts';
import { addFacts } from '../../state/index-terms.ts';
import { isIndexTermKey } from '../keys/layout.ts';

const EMPTY = new Uint8Array(0);

export class CheckedKeys extends OverlayKeyValue {
  readonly #end: number;
  #view: StateView | null = null;

  /** @param end The end of the log. */
  constructor(stored: KeyValue, end: number) {
    super(stored);
    this.#end = end;
  }

  /**
   * From now on, a type or tag entry counts as present if no event that the view shows needs it. A
   * leader deletes such entries before it rewrites their page, and may have ended in between.
   */
  excuseRemoved(view: StateView): void {
    this.#view = view;
  }

  override async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const values = await super.getMany(keys);
    const view = this.#view;
    for (const [i, key] of keys.entries()) {
      if (values[i] === null && view !== null && isIndexTermKey(key) && !(await isNeeded(view, key))) values[i] = EMPTY;
    }
    return values;
  }

  /** The log cannot be scanned beyond its end. */
  override scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    const isOpen = range.gte[0] === keyKinds.page && range.lt[0] !== keyKinds.page;
    return super.scan(isOpen ? { ...range, lt: pageKey(this.#end) } : range, options);
  }
}

async function isNeeded(view: StateView, key: Uint8Array): Promise<boolean> {
  const page = positionOfKey(key);
  const [value = null] = await view.keyValue.getMany([pageKey(page)]);
  const records = (await currentItems(view, page, value)).filter((item) => item instanceof StoredRecord);
  const types = new Set<string>();
  const tags = new Set<string>();
  for (const append of await view.visible(records)) addFacts(append, types, tags);
  const needed = [...[...types].map((type) => typeKey(type, page)), ...[...tags].map((tag) => tagKey(tag, page))];
  return needed.map(keyText).includes(keyText(key));
}
