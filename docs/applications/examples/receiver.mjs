// A webhook receiver that needs no framework, and decodes text and bytes too.
// See ../consumer-groups/webhooks.md.
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { Webhook } from 'standardwebhooks';

const webhook = new Webhook(process.env.WEBHOOK_SECRET);

function dataOf(event) {
  if (event.data_base64 === undefined) return event.data;
  const bytes = Buffer.from(event.data_base64, 'base64');
  return event.datacontenttype?.startsWith('text/') ? bytes.toString() : bytes;
}

createServer(async (request, response) => {
  let body;
  try {
    body = webhook.verify(await text(request), request.headers);
  } catch {
    return response.writeHead(401).end();
  }
  for (const event of [body].flat()) console.log(`${event.source} ${event.eventid}`, event.type, dataOf(event));
  response.writeHead(204).end();
}).listen(8080, '127.0.0.1');
