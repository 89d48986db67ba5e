/**
 * Prepares the text of a script: removes its types, and finds what is not supported.
 */
import { stripTypeScriptTypes } from 'node:module';
import { errorMessage } from '../../../lib/error-message.ts';
import { NEEDS_RULES } from './script.ts';
import type { ScriptFault } from './script.ts';

/** Comments, strings, and regular expressions where they cannot be divisions. */
const NO_CODE =
  /\/\/.*|\/\*[^]*?\*\/|"(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*'|`(?:[^`\\]|\\[^])*`|(?<=[(,=:!&|] ?)\/(?:[^/\\\n]|\\.)+\//g;
const UNSUPPORTED =
  /(?<![\w$.])(?:(?:linkStreamTo|copyTo|require|fetch|setTimeout|setInterval|Promise|WeakRef|Intl)(?=[(.])|(?:async|import|export)(?= +[\w${*]| *\())/g;

function codeOf(text: string): string {
  return text.replace(NO_CODE, (token) => token.replace(/./g, ' '));
}

/** Replaces comments with spaces, so that lines stay. */
export function withoutComments(text: string): string {
  return text.replace(NO_CODE, (token) => (/^\/[/*]/.test(token) ? token.replace(/./g, ' ') : token));
}

/**
 * Finds the first use of a well-known name that scripts lack. In a handler, it would otherwise
 * fail only when a matching event arrives. KurrentDB accepts such names, and its scripts have them
 * in branches that only their unit tests take.
 */
export function findUnsupported(text: string, kurrentRules: boolean): ScriptFault | null {
  const code = codeOf(text);
  for (const { 0: name, index } of code.matchAll(UNSUPPORTED)) {
    if (kurrentRules && !['async', 'import', 'export'].includes(name)) continue;
    const declaration = new RegExp(`\\b(?:function|class|var|let|const) +${name}\\b|\\b${name}\\([^()]*\\)\\s*[{:]`);
    if (declaration.test(code)) continue;
    const message = `"${name}" is not supported in a script${name.endsWith('To') ? ` ${NEEDS_RULES}` : ''}`;
    return { message, line: code.slice(0, index).split('\n').length };
  }
  return null;
}

/** Whether the text may have a call like `f<T>(x)`, which JavaScript reads as two comparisons. */
export function hasTypeArguments(text: string): boolean {
  return /\w<[^()]{1,200}(?<![= ])>\(/.test(codeOf(text));
}

/** Replaces types with spaces, so that lines stay. */
export function withoutTypes(text: string): string | ScriptFault {
  try {
    return stripTypeScriptTypes(text);
  } catch (error) {
    const place = /^.*:(\d+)\n/.exec((error as Error).stack ?? '');
    return { message: `SyntaxError: ${errorMessage(error)}`, line: place === null ? null : Number(place[1]) };
  }
}
