/**
 * The page at `/` of the metrics port. It needs no credentials, so it shows only what `/readyz` and
 * `/metrics` show too. Pure.
 */
import { describeRisks } from '../config/exposure.ts';
import type { Risk } from '../config/exposure.ts';
import type { Readiness } from './readiness.ts';

/** The HTML of the page. */
export function statusPage(
  { notReady, limitation }: Pick<Readiness, 'notReady' | 'limitation'>,
  risks: readonly Risk[],
): string {
  const ready = limitation === null ? 'Ready' : `Ready; ${limitation}`;
  const warning = `<p role="alert"><strong>Insecure:</strong> other machines can reach this server, and it has
${describeRisks(risks)} (<code>--insecure</code>). See <code>graveyar certs create --help</code>.</p>`;
  return `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>graveyar_db</title>
<style>
body { font-family: system-ui, sans-serif; max-width: 40em; margin: 2em auto; padding: 0 1em }
[role=alert] { border: 2px solid #b00; padding: 1em }
</style>
<h1>graveyar_db</h1>
${risks.length === 0 ? '' : warning}
<p>${asHtml(notReady === null ? ready : `Not ready: ${notReady}`)}</p>
<p><a href="metrics">metrics</a> · <a href="livez">livez</a> · <a href="readyz">readyz</a></p>
</html>
`;
}

function asHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
