/**
 * The default theme, with the fonts of the reader's system and our mends.
 */
import './style.css';
import type { Theme } from 'vitepress';
import theme from 'vitepress/theme-without-fonts';
import { completeAddress, leaveBrowsingToBrowser } from './browsing.ts';
import { bearBlockedStorage, reportMissingSearch } from './search.ts';

export default {
  extends: theme,
  enhanceApp({ router }) {
    if (import.meta.env.SSR) return;
    completeAddress();
    leaveBrowsingToBrowser(router);
    reportMissingSearch();
    bearBlockedStorage();
  },
} satisfies Theme;
