/**
 * Lets the browser load pages and keep the reader's place. VitePress's router forgets that place,
 * and takes a lost connection for a missing page. So the router only starts the first page.
 */
import type { Router } from 'vitepress';

/** Must be called before the router loads the first page. */
export function leaveBrowsingToBrowser(router: Router): void {
  let hasStarted = false;
  let place = 0;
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
    // By the next frame, the router has scrolled away from the place, and the sidebar is there.
    requestAnimationFrame(() => {
      if (place > 0) scrollTo(0, place);
      document.querySelector('.VPSidebar .is-active > .item')?.scrollIntoView({ block: 'center' });
    });
  };
}

/** Sends an address like `start/` to `start.html`. The router would show that page empty. */
export function completeAddress(): void {
  const { pathname, search, hash } = location;
  const isMissing = document.querySelector('#app:empty') !== null;
  if (isMissing && !pathname.endsWith('.html')) location.replace(pathname.replace(/\/?$/, '.html') + search + hash);
}
