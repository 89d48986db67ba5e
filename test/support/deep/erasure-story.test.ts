// A run plays only a few random stories, so this file tries each pair that a seed can draw.
import { describe, expect, it } from 'vitest';
import { serviceOfTest } from '../grpc/service-of-test.ts';
import { BY_STREAM, REMOVALS } from './erasure-story.ts';
import { Person, REVISIONS } from './people.ts';

describe.each(Object.entries(REMOVALS))('after the removal "%s"', (name, removal) => {
  it.each(Object.entries(BY_STREAM))('the store accepts the erasure "%s"', async (_, way) => {
    const client = (await serviceOfTest()).client();
    const person = new Person('ann');
    for (const revision of Object.values(REVISIONS)) await person.append(client, revision);
    await removal.run(client, person);
    const position = await way.run(client, person, name === 'tombstone');
    // The erasure of a whole stream is followed by that of its metadata.
    const erasures = await client.readStream('$erasures').toArray();
    expect([erasures[0]?.json(), erasures.at(-1)]).toMatchObject([{ streamId: person.streamId }, { position }]);
  });
});
