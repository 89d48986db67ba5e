/**
 * Lets the browser load pages and keep the reader's place. VitePress's router forgets that place,
 * and takes a lost connection for a missing page. So the router only starts the first page.
 */
import type { Router } from 'vitepress';
import { scrollSidebar } from './sidebar.ts';

/** Must be called before the router loads the first page. */
export function leaveBrowsingToBrowser(router: Router): void {
  let hasStarted = false;
  let place = 0;
  const restorePlaces = (): void => {
    if (place > 0) scrollTo(0, place);
    scrollSidebar();
  };
  router.onBeforeRouteChange = (href) => {
    if (hasStarted) location.assign(href);
    return !hasStarted;
  };
  router.onBeforePageLoad = () => !hasStarted;
  router.onAfterPageLoad = () => {
    place = scrollY;
  };
  router.onAfterRouteChange = () => {
    if (hasStarted) return;
    hasStarted = true;
    // The router is about to ask for a frame in which it scrolls, so ours must come after that one.
    setTimeout(() => requestAnimationFrame(restorePlaces));
  };
}

/** Sends an address like `start/` to `start.html`. The router would show that page empty. */
export function completeAddress(): void {
  const isMissing = document.querySelector('#app:empty') !== null;
  if (!isMissing || location.pathname.endsWith('.html')) return;
  // A path alone could begin with two slashes, and so name another host.
  const address = new URL(location.href);
  address.pathname = address.pathname.replace(/\/?$/, '.html');
  location.replace(address);
}
