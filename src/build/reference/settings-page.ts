/**
 * The reference of a server's settings, from their table.
 */
import { flagOf, variableOf } from '../../runtime/config/setting.ts';
import { SETTING_KEYS, settingOf } from '../../runtime/config/settings.ts';
import { code, page, plain, table } from './markdown.ts';

const INTRODUCTION = `\`graveyar serve --print-config > graveyar.json\` writes the settings in effect, and
\`graveyar serve --config graveyar.json\` reads them. Each flag, such as \`--data-directory\`, is also a key in that file
(\`dataDirectory\`) and an environment variable (\`GRAVEYAR_DATA_DIRECTORY\`).
Flags override variables, and variables override the file. Secrets have no flag, because every user of a
machine can see the command line of a process.
An empty variable counts as not set. An unknown \`GRAVEYAR_\` variable causes a warning, or an error if it looks misspelt.

- Durations need a unit: \`250ms\`, \`1h30m\`, \`30d\`, \`2 weeks\`. A year has 365 days; there are no months.
- Size units with an "i" (\`2Gi\`, \`2GiB\`) are powers of 1,024. Other units (\`2 GB\`) are powers of 1,000.
- Units and words may have any case. \`true\`, \`yes\`, \`on\` and \`1\` mean the same, and so do their opposites.
- If you give a repeatable flag several times, all values count. If they contradict each other, the last flag wins,
  and the server warns. Different sources do not add up: a flag replaces the list of a variable or of the file.
- If any other flag, or a key in the file, is repeated, the last value counts, and the server warns.
- The server does not expand \`~\` in a path. It warns about such a path, and about a setting that has no effect.`;

export function settingsPage(): string {
  const rows = SETTING_KEYS.map((key) => {
    const { description, fallback, flagless } = settingOf(key);
    return [code(flagless === true ? variableOf(key) : flagOf(key)), code(fallback ?? ''), plain(description)];
  });
  return page('Settings', INTRODUCTION, table(['setting', 'default', 'meaning'], rows));
}
