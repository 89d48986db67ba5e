/**
 * The reference of a server's settings, from their table.
 */
import { flagOf, variableOf } from '../../config/setting.ts';
import { SETTING_KEYS, settingOf } from '../../config/settings.ts';
import { code, page, plain, table } from './markdown.ts';

const INTRODUCTION = `\`graveyar serve --print-config > graveyar.json\` writes the settings in effect, and
\`graveyar serve --config graveyar.json\` reads them. The key in the file is the flag in camel case: \`dataDirectory\`.
Flags override variables, which override the file. Secrets have no flag, because every user of a machine can list flags.
An empty variable counts as not set. An unknown \`GRAVEYAR_\` variable is a warning, or an error if it looks misspelt.

- Durations need a unit: \`250ms\`, \`1h30m\`, \`30d\`, \`2 weeks\`. A year has 365 days; there are no months.
- Sizes are powers of 1,024 with an i (\`2Gi\`, \`2GiB\`), and of 1,000 without (\`2 GB\`).
- Units and words may have any case. \`true\`, \`yes\`, \`on\` and \`1\` mean the same, and so do their opposites.
- A repeatable flag adds up its lists. If they contradict each other, the last list counts, and the server warns. Lists from
  different sources do not add up: a flag replaces the list of a variable or of the file.
- If any other flag, or a key in the file, is repeated, the last value counts, and the server warns.
- The server does not expand \`~\` in a path. It warns about such a path, and about a setting that has no effect.`;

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
