/**
 * A receiver in its own process: `receiver-main.ts PORT MODE`. With `parse` it only parses the
 * JSON, and with `verify` it uses the published packages. Any other mode is a file, to which it
 * also appends each event before it answers.
 */
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { verified } from './verify.ts';

const [port, mode = 'verify'] = process.argv.slice(2);
process.on('disconnect', () => process.exit());
/** The parent sends a number, and gets a message when that many more events have arrived. */
let awaited = Infinity;
process.on('message', (count: number) => (awaited = count));

createServer((request, response) => {
  let body = '';
  request.setEncoding('utf8').on('data', (text: string) => (body += text));
  request.on('end', () => {
    if (mode === 'parse') awaited -= (JSON.parse(body) as { length?: number }).length ?? 1;
    else if (mode === 'verify') awaited -= verified(body, request.headers).length;
    else {
      const events = verified(body, request.headers);
      const lines = events.map(
        (event) => `\n${request.url ?? ''}${event.source} ${String(event['revision'])} ${event.id};`,
      );
      appendFileSync(mode, lines.join(''));
    }
    response.writeHead(204).end();
    if (awaited > 0) return;
    awaited = Infinity;
    process.send?.('arrived');
  });
}).listen(Number(port), '127.0.0.1', () => process.send?.('listening'));
