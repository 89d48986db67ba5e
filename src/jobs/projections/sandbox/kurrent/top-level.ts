/**
 * The top level of a script under KurrentDB's rules. It is a function here, because it runs again
 * for each event, but its variables must treat the script functions as global ones would. Pure.
 */

/** The further global functions, and the further methods of their chain. */
export const MORE_DECLARATIONS = { globals: ['on_event', 'on_any'], methods: ['whenAny', '$defines_state_transform'] };

const NAME = /\b(?:from(?:All|Streams?|Category|Categories)|options|emit|linkTo|linkStreamTo|copyTo|log)\b/g;

/**
 * Returns the text of the function, with the lines of the script. Scripts that also run in unit
 * tests begin with lines such as `var emit = emit || standIn`.
 */
export function kurrentTopLevel(code: string, compiles: (code: string) => boolean): string {
  // `var` keeps the value of a parameter, but `let` and `const` cannot have a parameter's name.
  const names = [...new Set(code.match(NAME))].filter((name) => compiles(`${code}\n;var ${name}`));
  // KurrentDB defines these after the top level, and so replaces every stand-in.
  const late = names.filter((name) => name === 'emit' || name === 'linkTo');
  const replacements = late.map((name) => `${name} = globalThis.${name};`).join('');
  return `((${names.join()}) => {${code}\n;${replacements}}).bind(null, ${names.join()})`;
}
