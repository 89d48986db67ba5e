// Receives issued invoices from the webhook, and records in the store that they were mailed.
import { createHmac, timingSafeEqual } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { GraveyarClient } from '/app/dist/src/client/index.js';

const client = new GraveyarClient({ connectionDirectory: process.env.GRAVEYAR_CONNECTION_DIRECTORY });
const key = Buffer.from(process.env.WEBHOOK_SECRET.replace('whsec_', ''), 'base64');

// In your own image, use the package standardwebhooks, which also checks the age of the request.
function isSigned(headers, body) {
  const signed = `${headers['webhook-id']}.${headers['webhook-timestamp']}.${body}`;
  const expected = Buffer.from(`v1,${createHmac('sha256', key).update(signed).digest('base64')}`);
  const signatures = (headers['webhook-signature'] ?? '').split(' ').map((one) => Buffer.from(one));
  return signatures.some((one) => one.length === expected.length && timingSafeEqual(one, expected));
}

async function handle(request) {
  const body = await text(request);
  if (!isSigned(request.headers, body)) return 401;
  const { eventid, data } = JSON.parse(body);
  // The id makes a second delivery of the event harmless.
  await client.append('invoices-mailed', [{ id: eventid, type: 'mailed', data }]);
  console.log(`mailed to ${data.customer}`);
  return 204;
}

createServer(async (request, response) => {
  try {
    response.writeHead(await handle(request)).end();
  } catch (error) {
    console.error(error);
    response.writeHead(503).end();
  }
}).listen(8080);
process.on('SIGTERM', () => process.exit());
