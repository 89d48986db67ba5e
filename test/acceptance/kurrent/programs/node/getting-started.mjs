import { jsonEvent, KurrentDBClient, NO_STREAM } from '@kurrent/kurrentdb-client';

const [url, stream] = process.argv.slice(2);
const client = KurrentDBClient.connectionString(url);
await client.appendToStream(stream, jsonEvent({ type: 'Greeted', data: { text: 'hello' } }), {
  streamState: NO_STREAM,
});
for await (const { event } of client.readStream(stream)) console.log(JSON.stringify(event.data));
await client.dispose();
