// Random removals are undone several times, from random points in time, also by imports that are
// killed or disturbed. After an undo from before the first mistake, the streams must equal their
// twins, which have had the same appends and erasures, but no mistake.
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { kill, meddling, undoScene } from '../../support/restore/undo-scene.ts';
import { runs, seedsFor } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const STREAMS = ['a', 'b', 'c', 'd'];
const ASKED = { reason: 'asked' };
const ROUNDS = 4;

it.each(seedsFor(runs(8)))('streams equal those without the mistakes (TEST_SEED=%i)', async (seed) => {
  const random = new SeededRandom(seed, 'undo');
  const { client, end, wait, extractSince, rebuild, eventsOf } = await undoScene();
  /** `revision` is that of the event's newest copy. */
  const appended: { id: string; stream: string; revision: number; twin: number }[] = [];
  /** The readable ids and the limits at each point in time, including those inside an undo. */
  const moments: { position: number; ids: string[]; limits: number[] }[] = [];
  /** A stream with a maximum age need not keep any event. */
  const limitOf = async (stream: string) => {
    const { maxCount = Infinity, maxAgeSeconds } = (await client.streamMetadata(stream)).metadata;
    return maxAgeSeconds === undefined ? maxCount : 0;
  };
  const idsOf = async (stream: string) => (await eventsOf(stream)).map(({ id }) => id);
  const look = async () => {
    const events = (await Promise.all(STREAMS.map(eventsOf))).flat();
    for (const one of appended) one.revision = events.find(({ id }) => id === one.id)?.revision ?? one.revision;
    const limits = await Promise.all(STREAMS.map(limitOf));
    moments.push({ position: await end(), ids: events.map(({ id }) => id), limits });
  };
  const any = () => random.pick(STREAMS) ?? '';
  const append = async (stream = any()) => {
    const length = random.between(1, 3);
    const events = Array.from({ length }, () => ({ id: randomUUID(), type: 't', data: random.next(), tags: ['x'] }));
    const own = (await client.append(stream, events)).firstRevision;
    const twin = (await client.append(`twin-${stream}`, events)).firstRevision;
    appended.push(...events.map(({ id }, at) => ({ id, stream, revision: own + at, twin: twin + at })));
  };
  const erase = async (event = random.pick(appended)) => {
    const { stream = '', revision = 0, twin = 0 } = event ?? {};
    await client.eraseEvents(stream, [revision], ASKED);
    await client.eraseEvents(`twin-${stream}`, [twin], ASKED);
  };
  const truncate = async (stream = any()) => {
    const truncateBefore = (random.pick(await eventsOf(stream))?.revision ?? 0) + 1;
    await client.setStreamMetadata(stream, { maxCount: 6, truncateBefore });
  };
  const mistakes = [
    () => client.deleteStream(any()),
    truncate,
    () => client.setStreamMetadata(any(), { maxCount: random.between(1, 2) }),
    () => client.setStreamMetadata(any(), { maxAgeSeconds: 1000 }).then(() => wait(2000)),
  ];

  /** Resolves with the last file, and with whether anything has disturbed the undo. */
  async function undo(isFinal: boolean) {
    const draw = () => (isFinal ? 0 : moments.length - 1 - random.below(random.pick([3, moments.length]) ?? 1));
    let since = draw();
    const extract = async () => (await extractSince(moments[since]?.position ?? 0)).stdout;
    let file = await extract();
    const disturbances = random.below(4);
    for (let round = 0; round < disturbances && file !== ''; round++) {
      const given = file;
      const event = random.pick(appended);
      const meddle = () => look().then(random.pick([kill, () => append(), () => erase(event)]));
      const { stderr } = await meddling(random.below(30), meddle, () => rebuild(given));
      await look();
      if (stderr.includes('repeat that erasure')) await erase(event);
      if (random.chance(0.5)) await random.pick([append, erase])?.();
      // A relative time moves on while people repeat the commands.
      since = draw();
      if (random.chance(0.5)) file = await extract();
    }
    if (disturbances > 0) {
      if (file !== '') await rebuild(file);
      await look();
      file = await extract();
    }
    if (file !== '') expect(await rebuild(file)).toMatchObject({ code: 0 });
    await look();
    await expectWhole(since);
    return { file, isDisturbed: disturbances > 0 };
  }

  /** Each stream has its newest events once and in order, with all that fit its limits. */
  async function expectWhole(since: number) {
    const wanted = new Set(moments.slice(since).flatMap(({ ids }) => ids));
    for (const [at, stream] of STREAMS.entries()) {
      const all = appended.filter((one) => one.stream === stream).map(({ id }) => id);
      const ids = await idsOf(stream);
      expect(ids, stream).toEqual(all.slice(all.length - ids.length));
      const limit = Math.min(await limitOf(stream), moments[since]?.limits[at] ?? 0);
      expect(ids.length, stream).toBeGreaterThanOrEqual(Math.min(limit, all.filter((id) => wanted.has(id)).length));
    }
  }

  for (const stream of ['a', 'twin-a']) await client.setStreamMetadata(stream, { maxCount: 6 });
  for (const stream of STREAMS.flatMap((one) => Array<string>(7).fill(one))) await append(stream);
  for (const stream of ['b', 'twin-b']) await client.setStreamMetadata(stream, { truncateBefore: 1 });
  await look();
  await client.deleteStream('b');
  let [file, isDisturbed] = ['', false];
  for (let round = 1; round <= ROUNDS; round++) {
    for (let step = 0; step < 8; step++) {
      await random.pick([append, append, append, erase, ...mistakes])?.();
      await look();
    }
    // The order of the store can be compared if the last undo rebuilds every stream.
    if (round === ROUNDS && random.chance(0.5)) for (const stream of STREAMS) await client.deleteStream(stream);
    ({ file, isDisturbed } = await undo(round === ROUNDS));
  }

  const contentOf = async (stream: string) =>
    (await eventsOf(stream)).map(({ id, data, tags, erased }) => [id, Buffer.from(data).toString(), tags, erased]);
  // A stream that has lost nothing keeps a wrong maximum age, and may then exceed its old count.
  const { stderr } = await extractSince(moments[0]?.position ?? 0);
  for (const stream of STREAMS) {
    const isLeftOut =
      stream === 'a' && stderr.includes('"a" is left out of the extract, and keeps its retention limit');
    const content = (await contentOf(stream)).slice(isLeftOut ? -6 : 0);
    expect(content, stream).toEqual(await contentOf(`twin-${stream}`));
  }

  const before = await end();
  const again = await extractSince(random.pick(moments)?.position ?? 0);
  if (again.stdout !== '') expect(await rebuild(again.stdout)).toMatchObject({ code: 0 });
  expect(await end(), 'a further undo writes nothing').toBe(before);
  if (isDisturbed) return;
  const from = Number(/"end":(\d+)/.exec(file)?.[1]);
  const ids = (await client.readAll({ from }).toArray()).map(({ id }) => id);
  expect(ids).toEqual(appended.map(({ id }) => id).filter((id) => ids.includes(id)));
});
