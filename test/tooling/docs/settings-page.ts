/**
 * The reference of a server's settings, from their table.
 */
import { flagOf, variableOf } from '../../../src/config/setting.ts';
import { SETTING_KEYS, settingOf } from '../../../src/config/settings.ts';
import { code, page, plain, table } from './markdown.ts';

const INTRODUCTION = `\`graveyar serve --print-config > graveyar.json\` writes the settings in effect, and
\`graveyar serve --config graveyar.json\` reads them. The key in the file is the flag in camel case: \`dataDirectory\`.
Flags override variables, which override the file. Secrets have no flag, because every user of a machine can list flags.
Sizes and durations need a unit: \`64MiB\`, \`5s\`.`;

export function settingsPage(): string {
  const rows = SETTING_KEYS.map((key) => {
    const { description, fallback, flagless } = settingOf(key);
    return [
      flagless === true ? '' : code(flagOf(key)),
      code(variableOf(key)),
      code(fallback ?? ''),
      plain(description),
    ];
  });
  return page('Settings', INTRODUCTION, table(['flag', 'variable', 'default', 'meaning'], rows));
}
