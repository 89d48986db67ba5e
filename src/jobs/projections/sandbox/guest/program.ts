/**
 * Joins the functions that run inside QuickJS into the text of one program.
 */
import { MiB } from '../../../../lib/sizes.ts';
import { kurrentFunctions, lastMatch, zoneName } from '../kurrent/guest-globals.ts';
import { kurrentEvent, kurrentHandling, kurrentResult } from '../kurrent/guest-handling.ts';
import { snapshots } from '../kurrent/guest-snapshots.ts';
import { MORE_DECLARATIONS } from '../kurrent/top-level.ts';
import { scriptLimits } from '../script.ts';
import { readOffsets, stringifyBigInts } from './built-ins.ts';
import { declarations } from './declarations.ts';
import { effects } from './effects.ts';
import { eventData } from './event-data.ts';
import { exactValues } from './exact-values.ts';
import { handling, withPlainErrors } from './handling.ts';
import { lockDown } from './lock-down.ts';

/** Returns a function that takes the host and returns the guest, for the script with this code. */
export function guestProgram(code: string, kurrentRules: boolean): string {
  const tooLarge = `the data of the event is larger than the ${scriptLimits.dataBytes / MiB} MiB that a script can read`;
  return `'use strict'; (host) => {
    const values = (${String(exactValues)})(${scriptLimits.emittedBytes}, ${String(kurrentRules)}, host.warn);
    const write = (${String(effects)})(host, values);
    (${String(readOffsets)})();
    (${String(stringifyBigInts)})();
    ${kurrentRules ? `(${String(kurrentFunctions)})(write, host.warn);` : ''}
    ${kurrentRules ? `(${String(zoneName)})();` : ''}
    ${kurrentRules && /\bRegExp\.\$\d/.test(code) ? `(${String(lastMatch)})();` : ''}
    const guest = (${String(kurrentRules ? kurrentHandling : handling)})({
      ...values,
      ${kurrentRules ? `...(${String(snapshots)})(values, ${scriptLimits.snapshotCharacters}),` : ''}
      warn: host.warn,
      ...(${String(eventData)})(values, '${tooLarge}'),
      declare: (${String(declarations)})(${kurrentRules ? JSON.stringify(MORE_DECLARATIONS) : ''}),
      ...(${String(lockDown)})(),
    }, ${kurrentRules ? [kurrentEvent, kurrentResult].map(String).join() : ''});
    for (const name in guest) guest[name] = (${String(withPlainErrors)})(guest[name]);
    return guest;
  }`;
}
