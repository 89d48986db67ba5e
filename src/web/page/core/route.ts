/**
 * The URL is the state: `#/view?name=value`. The fragment works under any path of a proxy, and
 * keeps the names of streams out of its logs.
 */
import { useEffect, useState } from 'preact/hooks';
import { queryText } from './api.ts';
import type { QueryParameters } from './api.ts';
import { replaceStep } from './place.ts';

export interface PageRoute {
  readonly view: string;
  readonly params: URLSearchParams;
}

/** Returns the address of a view. */
export function link(view: string, query: QueryParameters = {}): string {
  return `#/${view}${queryText(query)}`;
}

/** Returns the current address with some parameters changed; null removes one. */
export function here(changes: QueryParameters): string {
  const { view, params } = currentRoute();
  return link(view, {
    ...Object.fromEntries([...params.keys()].map((name) => [name, params.getAll(name)])),
    ...changes,
  });
}

/** Goes to an address. `replace` adds no step to the browser's history. */
export function go(address: string, how: 'assign' | 'replace' = 'assign'): void {
  if (how === 'replace') replaceStep(address);
  else location.assign(address);
}

/** Returns the current route. */
export function useRoute(): PageRoute {
  const [route, setRoute] = useState(currentRoute);
  useEffect(() => {
    const update = (): void => setRoute(currentRoute());
    addEventListener('hashchange', update);
    update();
    return () => removeEventListener('hashchange', update);
  }, []);
  return route;
}

/** Returns the route of this moment, which a view may not have been rendered with yet. */
export function currentRoute(): PageRoute {
  const [, view = '', query = ''] = /^#\/([^?]*)(.*)/.exec(location.hash) ?? [];
  return { view, params: new URLSearchParams(query) };
}
