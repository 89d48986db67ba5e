/**
 * The sidebar, which is a menu on a narrow screen. Each link to another page loads it anew.
 */

const PLACE = 'sidebar-place';

/** Scrolls the sidebar to where it was on the last page, and on until it shows this page. */
export function scrollSidebar(): void {
  const sidebar = document.querySelector('.VPSidebar');
  // A browser that blocks site data has none.
  const storage = sessionStorage as Storage | undefined;
  if (sidebar === null) return;
  // If this script comes late, the reader may have scrolled already.
  sidebar.scrollTop ||= Number(storage?.getItem(PLACE));
  sidebar.querySelector('.is-active > .item')?.scrollIntoView({ block: 'nearest' });
  addEventListener('pagehide', () => storage?.setItem(PLACE, String(sidebar.scrollTop)));
}

/** An open menu locks the page. VitePress closes it only when its router shows another page. */
export function closeMenuAfterUse(): void {
  const close = (): void => document.querySelector<HTMLElement>('.VPBackdrop, .VPNavBarHamburger.active')?.click();
  matchMedia('(min-width: 960px)').addEventListener('change', close);
  addEventListener('popstate', close);
  addEventListener('pagehide', close);
  const closeForLink = ({ target }: Event): void => {
    if (target instanceof Element && target.closest('a') !== null) close();
  };
  // Clicks do not bubble out of the sidebar.
  addEventListener('click', closeForLink, { capture: true });
}
