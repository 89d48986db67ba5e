/**
 * Generates `docs/reference`. Returns the content without writing it.
 */
import { commandsPage } from './commands-page.ts';
import { errorsPage } from './errors-page.ts';
import { limitsPage } from './limits-page.ts';
import { metricsPage } from './metrics-page.ts';
import { clusterPage, objectsPage, userPage } from './resource-page.ts';
import { settingsPage } from './settings-page.ts';

/** Returns the content of each page, by its path in the repository. */
export async function referenceFiles(): Promise<Map<string, string>> {
  return new Map([
    ['docs/reference/settings.md', settingsPage()],
    ['docs/reference/commands.md', await commandsPage()],
    ['docs/reference/metrics.md', await metricsPage()],
    ['docs/reference/errors.md', errorsPage()],
    ['docs/reference/limits.md', limitsPage()],
    ['docs/reference/graveyarcluster.md', clusterPage()],
    ['docs/reference/graveyaruser.md', userPage()],
    ['docs/reference/objects.md', objectsPage()],
  ]);
}
