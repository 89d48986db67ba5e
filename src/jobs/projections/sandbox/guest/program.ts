/**
 * Joins the functions that run inside QuickJS into the text of one program.
 */
import { MiB } from '../../../../lib/sizes.ts';
import { SHORT_LENGTH } from '../headers.ts';
import { kurrentEvents, plainFields } from '../kurrent/guest-event.ts';
import { kurrentFunctions, lastMatch, zoneName } from '../kurrent/guest-globals.ts';
import { kurrentHandling, kurrentTasks } from '../kurrent/guest-handling.ts';
import { snapshots } from '../kurrent/guest-snapshots.ts';
import { MORE_DECLARATIONS } from '../kurrent/top-level.ts';
import { scriptLimits } from '../script.ts';
import { readOffsets, stringifyBigInts } from './built-ins.ts';
import { declarations } from './declarations.ts';
import { effects } from './effects.ts';
import { eventData } from './event-data.ts';
import { exactValues } from './exact-values.ts';
import { exposed, handling } from './handling.ts';
import { lockDown } from './lock-down.ts';

/** Finds the ways in which a script gets hold of the global object, or deletes a global name. */
const REACHES_GLOBAL = /\b(?:globalThis|this|eval|Function|constructor|delete\W+\w+(?![.[]))\b/;

/** Returns a function that takes the host and returns the guest, for the script with this code. */
export function guestProgram(code: string, kurrentRules: boolean): string {
  const tooLarge = `the data of the event is larger than the ${scriptLimits.dataBytes / MiB} MiB that a script can read`;
  // In QuickJS, `for … in` over a proxy also visits the keys that the loop has deleted.
  const isEager = /\bdelete/.test(code) && /\bfor\s*\([^;)]{1,200}\bin\b/.test(code);
  const eventOf = `(${String(kurrentEvents)})(parts, (${String(plainFields)})(), ${String(isEager)})`;
  const kurrentGuest = `(${String(kurrentHandling)})(parts, ${eventOf}, (${String(kurrentTasks)})(parts))`;
  return `'use strict'; (host) => {
    const values = (${String(exactValues)})(${scriptLimits.emittedBytes}, ${String(kurrentRules)}, host.warn);
    const write = (${String(effects)})(host, values);
    (${String(readOffsets)})();
    (${String(stringifyBigInts)})();
    ${kurrentRules ? `(${String(kurrentFunctions)})(write, host.warn);` : ''}
    ${kurrentRules ? `(${String(zoneName)})();` : ''}
    ${kurrentRules && /\bRegExp\.\$\d/.test(code) ? `(${String(lastMatch)})();` : ''}
    const parts = {
      ...values,
      ${kurrentRules ? `...(${String(snapshots)})(values, ${scriptLimits.snapshotCharacters}),` : ''}
      warn: host.warn,
      withData: (${String(eventData)})(values, '${tooLarge}'),
      declare: (${String(declarations)})(${kurrentRules ? JSON.stringify(MORE_DECLARATIONS) : ''}),
      ...(${String(lockDown)})(${String(REACHES_GLOBAL.test(code))}),
    };
    const guest = ${kurrentRules ? kurrentGuest : `(${String(handling)})(parts)`};
    return (${String(exposed)})(guest, host.column, ${SHORT_LENGTH});
  }`;
}
