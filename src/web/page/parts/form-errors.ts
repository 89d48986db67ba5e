/**
 * Puts the server's errors into the words of a form: its labels, and durations with units.
 */
import { formatDuration } from '../../../runtime/config/duration.ts';
import { HttpApiError } from '../core/api.ts';

/** Returns the message. An input is found if it has the name of its field in the API. */
export function inWordsOf(form: HTMLFormElement | null, error: Error): string {
  const field = error instanceof HttpApiError ? (error.details.field ?? '') : '';
  const name = field.replace(/^.*\.|\[\d+\]$/g, '');
  const labelOf = (one: string): string | undefined => {
    const key = one.replace(/_(\w)/g, (_, letter: string) => letter.toUpperCase());
    const text = (form?.elements.namedItem(key) as HTMLInputElement | null)?.labels?.[0]?.textContent;
    return text && `“${text}”`;
  };
  const label = labelOf(name);
  if (!label) return error.message;
  const problem = error.message
    .replace(`${field}: `, '')
    .replace(/\b[a-z]+(_[a-z]+|[A-Z][a-z]+)+\b/g, (one) => labelOf(one) ?? one);
  const unit = name.endsWith('Millis') ? 1 : name.endsWith('Seconds') && 1_000;
  if (unit === false) return `${label} ${problem}`;
  const withUnit = (digits: string): string => formatDuration(unit * Number(digits.replaceAll(',', '')));
  return `${label} ${problem.replace(/\d+(,\d{3})*/g, withUnit)}`;
}
