/**
 * Refuses a script that asks a locale method for a time zone. The sandbox has no time zones, so the
 * script would silently compute in UTC. Stored scripts are not checked, and keep running. Pure.
 */
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { withoutComments } from './sandbox/script-text.ts';

const CALL = /\.toLocale(?:Date|Time)?String\s*\(/g;
/** The option with any value but UTC, also as a shorthand. */
const OPTION = /[{,]\s*(["']?)timeZone\1\s*(?:[,}]|:(?!\s*(["'`])(?:Etc\/)?(?:UTC|GMT)\2\s*[,}]))/;

/** Throws INVALID_ARGUMENT. KurrentDB's rules accept such a script, as KurrentDB does. */
export function checkTimeZones(script: string, kurrentRules = false): void {
  const code = kurrentRules ? '' : withoutComments(script);
  if (!OPTION.test(code)) return;
  for (const { 0: call, index } of code.matchAll(CALL)) {
    const options = secondArgument(code, index + call.length).trim();
    // Options that are not written out in the call may come from anywhere in the script.
    const isWrittenOut = options.startsWith('{') && !options.includes('...');
    if (options === '' || (isWrittenOut && !OPTION.test(options))) continue;
    throw invalidArgument(
      'script',
      `line ${code.slice(0, index).split('\n').length} passes "timeZone" to a locale method, but scripts know only UTC; put the local day into the event, or add the offset yourself`,
    );
  }
}

/** Returns the text after the first comma of the arguments that begin at this offset. */
function secondArgument(code: string, start: number): string {
  let [at, depth, comma] = [start, 0, Infinity];
  for (; at < code.length && depth >= 0; at++) {
    const character = code.charAt(at);
    if ('([{'.includes(character)) depth += 1;
    else if (')]}'.includes(character)) depth -= 1;
    else if (character === ',' && depth === 0) comma = Math.min(comma, at);
  }
  return code.slice(comma + 1, at - 1);
}
