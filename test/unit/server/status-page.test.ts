// The page of the metrics port. Its warning is tested on a real server: test/cli/listen.test.ts.
import { expect, it } from 'vitest';
import { statusPage } from '../../../src/server/status-page.ts';

it('shows reasons as text, and no warning without risks', () => {
  const page = statusPage({ notReady: 'member <b> is gone', limitation: null }, []);
  expect(page).toContain('Not ready: member &lt;b> is gone');
  expect(page).not.toContain('Insecure');
});
