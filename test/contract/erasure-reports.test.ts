// What an erasure reports: to a user who may not read, after an interruption, and as its requester.
import { userInfo } from 'node:os';
import { describe, expect, it, vi } from 'vitest';
import { diskFull, notLeader, notServing, permissionDenied, StoreError } from '../../src/domain/errors.ts';
import { GENERAL_LIMITS, NO_MATCH } from '../../src/domain/removal/erasure-advice.ts';
import { parseObject } from '../../src/lib/text/raw-members.ts';
import type { EventPipeline } from '../../src/pipeline/event-pipeline.ts';
import { elect, sdk, server } from '../support/grpc/elected-servers.ts';
import { serviceOfTest } from '../support/grpc/service-of-test.ts';
import { runInProcess } from '../support/processes/in-process.ts';
import { startSecured } from '../support/security/secured-service.ts';
import { basic } from '../support/web/api-client.ts';
import { webOfTest } from '../support/web/web-of-test.ts';

const WHY = { reason: 'asked' };
const ANN = { type: 't', tags: ['ann'] };
const OFFICER = { username: 'officer', password: 'long password' };
const AS_OFFICER = { GRAVEYAR_USERNAME: OFFICER.username, GRAVEYAR_PASSWORD: OFFICER.password };

/** Starts a store with a deleted stream that the officer may erase, but not read. */
async function withOfficer() {
  const service = await startSecured();
  const admin = service.as();
  await admin.access.setRole('eraser', [
    { actions: ['erase'], streams: 'acme-*' },
    { actions: ['read'], streams: 'acme-open*' },
  ]);
  await admin.access.setUser(OFFICER.username, { password: OFFICER.password, roles: ['eraser'] });
  await admin.append('acme-secret', [ANN]);
  await admin.deleteStream('acme-secret');
  const run = async (command: string, environment: Record<string, string> = AS_OFFICER): Promise<string> => {
    const { stdout, stderr } = await runInProcess(command.split(' '), [], {
      GRAVEYAR_ADDRESS: service.address,
      ...environment,
    });
    return stdout + stderr;
  };
  return { service, admin, run };
}

describe('a selection of streams that the user may not read', () => {
  it.each([true, false])('is not called empty, and names none of them (dry run: %s)', async (dryRun) => {
    const { service } = await withOfficer();
    const client = service.as(OFFICER);
    const hidden = await client.eraseMatching({ streamPrefix: 'acme-' }, { ...WHY, dryRun });
    expect(hidden.warnings).not.toContain(NO_MATCH);
    expect(hidden.warnings.join()).toContain('stays in a stream id');
    expect(hidden).toMatchObject({ events: 0, streamIds: [], hasHiddenStreams: true });
    expect(JSON.stringify(hidden)).not.toContain('secret');
    const empty = await client.eraseMatching({ streamPrefix: 'acme-x' }, { ...WHY, dryRun });
    expect([empty.warnings[0], empty.hasHiddenStreams]).toEqual([NO_MATCH, false]);
  });

  it('is not called empty over HTTP', async () => {
    const { api } = await webOfTest((await withOfficer()).service);
    const answer = await api.with(basic(OFFICER)).ok('POST /erasures', { streamPrefix: 'acme-', dryRun: true });
    expect(JSON.stringify(answer)).not.toMatch(/no event matches|secret/);
    expect(answer).toMatchObject({ streamIds: [], hasHiddenStreams: true });
  });

  it('is told from an empty one, whose summary the answer marks', async () => {
    const { api } = await webOfTest((await withOfficer()).service);
    const answer = await api.with(basic(OFFICER)).ok('POST /erasures', { streamPrefix: 'acme-x', dryRun: true });
    expect(answer).toMatchObject({ warnings: [NO_MATCH, GENERAL_LIMITS.conditions], summaryWarnings: 1 });
  });

  it('is described by the command', async () => {
    const { admin, run } = await withOfficer();
    const erased = await run('erase --stream-prefix acme- --reason r --yes');
    expect(erased).toMatch(/^erased: 0 events in streams that you may not read, .*also removed from the disks/s);
    await admin.append('acme-open', [ANN]);
    expect(await run('erase --stream-prefix acme- --dry-run')).toContain(
      'acme-open\ndry run: would erase 1 event in 1 stream and in streams that you may not read, and',
    );
    expect(await run('erase --stream-prefix acme-open --dry-run')).toContain('1 event in 1 stream, and');
  });

  it('can be erased by name, and is not called deleted', async () => {
    const { admin, run } = await withOfficer();
    await admin.append('acme-live', [ANN]);
    expect(await run('stream erase acme-live --reason r')).toMatch(/all events of stream "acme-live"\?/);
    expect(await run('stream erase acme-live --reason r --yes')).toContain('erased: acme-live');
  });
});

/** Lets one of the next appends fail. With `isStored`, it takes effect nevertheless. */
function failAppend(pipeline: EventPipeline, number: number, error: StoreError, isStored = false): void {
  const append = pipeline.append.bind(pipeline);
  let count = 0;
  pipeline.append = async (...call) => {
    if ((count += 1) !== number) return append(...call);
    if (isStored) await append(...call);
    throw error;
  };
}

/** Starts a leader and a follower with a match in each of three streams. */
async function withMatches() {
  const { pipeline, client } = await serviceOfTest();
  for (const streamId of ['a', 'b', 'c']) await client().append(streamId, [ANN, { type: 't' }]);
  const [leader, follower] = [await server(pipeline), await server(pipeline)];
  elect(leader, follower);
  return { pipeline, leader, follower };
}

const DEPOSED = notLeader({ leaderId: null, endpoint: null });
const LOST = new StoreError('OUTCOME_UNKNOWN', 'the leader has changed', { reason: 'a new leader' });

describe.each(['leader', 'follower'] as const)('an erasure at the %s that is interrupted', (role) => {
  it.each([DEPOSED, notServing('stopping'), new StoreError('OVERLOADED', 'full', { queue: 'q', limit: 1 }), LOST])(
    'by $code says that its report may be too short',
    async (error) => {
      const members = await withMatches();
      failAppend(members.pipeline, 2, error);
      const erased = await sdk({}, members[role]).eraseMatching({ tag: 'ann' }, WHY);
      expect(erased.warnings[0]).toContain('may have erased more');
      expect(erased).toMatchObject({ events: 1, mayHaveErasedMore: true });
    },
  );

  it('before its first erasure has a complete report', async () => {
    const members = await withMatches();
    vi.spyOn(members.pipeline, 'readAll').mockImplementationOnce(() => {
      throw DEPOSED;
    });
    const erased = await sdk({}, members[role]).eraseMatching({ tag: 'ann' }, WHY);
    expect(erased.warnings.join()).not.toContain('may have erased more');
    expect(erased).toMatchObject({ events: 3, mayHaveErasedMore: false });
  });

  it('answers over HTTP that its outcome is unknown', async () => {
    const members = await withMatches();
    const { api } = await webOfTest(members[role]);
    failAppend(members.pipeline, 2, DEPOSED);
    expect(await api.failure('POST /erasures', { tag: 'ann', ...WHY })).toContain('OUTCOME_UNKNOWN');
  });
});

it.each([
  ['POST /streams/a/erase-events', { all: true, ...WHY }],
  ['POST /streams/a/erase', WHY],
  ['PUT /streams/a/metadata', { metadata: { acl: { read: ['ann'] } } }],
] as const)('does not say that %s has done nothing if only its snapshots have failed', async (route, body) => {
  const members = await withMatches();
  const { api } = await webOfTest(members.leader);
  vi.spyOn(members.pipeline, 'listStreams').mockRejectedValue(notServing('stopping'));
  expect(await api.failure(route, body)).toContain('OUTCOME_UNKNOWN');
});

it('keeps the code of a lasting failure, and says that a part may be erased', async () => {
  const { pipeline, leader } = await withMatches();
  failAppend(pipeline, 2, diskFull({ member: 'a', path: '/data', freeBytes: 0, neededBytes: 1 }));
  const erasure = sdk({}, leader).eraseMatching({ tag: 'ann' }, WHY);
  await expect(erasure).rejects.toMatchObject({ code: 'DISK_FULL' });
  await expect(erasure).rejects.toThrow('may be partly done');
});

it('does not say that nothing matches after a lost answer', async () => {
  const { pipeline, client, address } = await serviceOfTest();
  await client().append('a', [ANN]);
  failAppend(pipeline, 1, LOST, true);
  const { stdout, stderr } = await runInProcess(`erase --tag ann --reason r --yes --address ${address}`.split(' '));
  expect(stderr).not.toMatch(/no event matches|earlier erasures/);
  expect([stdout, stderr]).toEqual(['erased: at least 0 events\n', expect.stringContaining('may have erased more')]);
});

it.each([true, false])(
  'says what earlier pages have erased if a later one is refused (dry run: %s)',
  async (dryRun) => {
    const { pipeline, client: connect } = await serviceOfTest();
    const client = connect();
    await Promise.all(Array.from({ length: 520 }, (_, n) => client.append(`a-${n}`, [ANN])));
    const onProgress = (): void => {
      pipeline.readAll = () => {
        throw permissionDenied('officer', 'erase', 'all streams');
      };
    };
    const erasure = client.eraseMatching({ tag: 'ann' }, { ...WHY, dryRun, onProgress });
    await expect(erasure).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    await expect(erasure).rejects.toThrow(dryRun ? /^user "officer"/ : /^the erasure is incomplete after \d+ events/);
  },
);

it.each(['erase --stream-prefix acme-', 'stream erase acme-secret'])('records who has run "%s"', async (command) => {
  const { service, admin, run } = await withOfficer();
  const requesterAfter = async (environment: Record<string, string>): Promise<unknown> => {
    expect(await run(`${command} --reason r --yes`, environment)).toContain('erased: ');
    const [last] = await admin.readStream('$erasures', { direction: 'backwards', limit: 1 }).toArray();
    return parseObject(Buffer.from(last?.metadata ?? []).toString())?.['requestedBy'];
  };
  const { secret } = await admin.access.createToken(OFFICER.username);
  const url = `graveyar://officer:${encodeURIComponent(OFFICER.password)}@${service.address}`;
  expect(await requesterAfter(AS_OFFICER)).toBe('officer');
  expect(await requesterAfter({ GRAVEYAR_ADDRESS: url })).toBe('officer');
  expect(await requesterAfter({ GRAVEYAR_TOKEN: secret })).toBe(`${userInfo().username} (operating system account)`);
});

it('records the account of the operating system if nobody signs in', async () => {
  const { client, address } = await serviceOfTest();
  await client().append('a', [ANN]);
  await runInProcess(`erase --tag ann --reason r --yes --address ${address}`.split(' '));
  const [erasure] = await client().readStream('$erasures').toArray();
  expect(parseObject(Buffer.from(erasure?.metadata ?? []).toString())).toMatchObject({
    requestedBy: userInfo().username,
  });
});
