/**
 * The default theme, with the fonts of the reader's system and our mends.
 */
import './style.css';
import type { Theme } from 'vitepress';
import theme from 'vitepress/theme-without-fonts';
import { completeAddress, leaveBrowsingToBrowser } from './browsing.ts';
import { bearBlockedStorage, reportMissingSearch } from './search.ts';
import { closeMenuAfterUse } from './sidebar.ts';

/** Printers leave out the background, so the dark theme would print pale text on white. */
function printInLightTheme(): void {
  const { classList } = document.documentElement;
  addEventListener('beforeprint', () => {
    if (!classList.contains('dark')) return;
    classList.remove('dark');
    addEventListener('afterprint', () => classList.add('dark'), { once: true });
  });
}

export default {
  extends: theme,
  enhanceApp({ router }) {
    if (import.meta.env.SSR) return;
    completeAddress();
    leaveBrowsingToBrowser(router);
    closeMenuAfterUse();
    reportMissingSearch();
    bearBlockedStorage();
    printInLightTheme();
  },
} satisfies Theme;
