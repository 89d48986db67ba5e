/**
 * Mends the cases in which VitePress's search would stay closed or empty without a word.
 */

/** The search loads its files when it opens, and each publication gives them new names. */
export function reportMissingSearch(): void {
  const ask = (): void => {
    if (confirm('The search did not load. You are offline, or the manual has changed. Reload the page?')) {
      location.reload();
    }
  };
  addEventListener('vite:preloadError', ask, { once: true });
}

/** The search remembers its last query, but a browser that blocks site data throws at the attempt. */
export function bearBlockedStorage(): void {
  for (const name of ['localStorage', 'sessionStorage']) {
    try {
      Reflect.get(window, name);
    } catch {
      Object.defineProperty(window, name, { value: undefined });
    }
  }
}
