/**
 * The name of the store, which is in sight wherever the user can change something.
 */
import type { VNode } from 'preact';
import { storeName } from '../core/api.ts';
import { Text } from './text.tsx';

/** Shows the name of the store. */
export function StoreName(): VNode {
  return (
    <p class="store">
      <Text of={storeName} />
    </p>
  );
}
