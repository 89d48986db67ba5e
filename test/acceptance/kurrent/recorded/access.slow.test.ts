// No user may do what a real EventStoreDB 24.10 denied, and the set-ups of teams decide alike.
import { expect, it } from 'vitest';
import { kurrentMethods } from '../../../../src/grpc/kurrent/methods.ts';
import { plainEndpoint } from '../../../support/kurrent/endpoint.ts';
import { JsonClient } from '../../../support/kurrent/json-client.ts';
import { ADMIN, startSecured } from '../../../support/security/secured-service.ts';
import { applySetUp, questioner, USER_PASSWORD } from './access-set-up.ts';
import type { Decision, SetUp } from './access-set-up.ts';
import { readLines } from './data-files.ts';

const SET_UPS = readLines<SetUp>('access');
const OUR_ROLES = ['admin', 'operator', 'writer', 'reader', 'monitor'];

/** Whether a rule decides that differs from EventStoreDB's, and stays because it was released. */
function isReleasedRule({ users, steps }: SetUp, user: string, verb: string, stream: string): boolean {
  const groups = users[user] ?? [];
  // A group with the name of one of our roles is that role, and `$ops` is the role `operator`.
  if (groups.some((group) => OUR_ROLES.includes(group))) return true;
  if (groups.includes('$ops') && JSON.stringify(steps).includes('"operator"')) return true;
  const ofStream = steps.filter(([, subject]) => subject === stream);
  const acl = ofStream.findLast((step) => step[0] === 'metadata')?.[2].$acl;
  if (acl === undefined) return false;
  // An ACL outlives a soft delete.
  if (ofStream.some(([kind]) => kind === 'delete')) return true;
  // Without `$mr`, `$r` decides about the metadata too.
  return verb === 'read-metadata' && acl.$r !== undefined && acl.$mr === undefined;
}

/** Returns the streams that a decision on this stream or view opens. */
function openedBy(decision: Decision, stream: string): readonly string[] {
  if (typeof decision !== 'boolean') return decision;
  return decision ? [stream] : [];
}

it('the set-ups have 2,272 decisions', () => {
  const questions = SET_UPS.flatMap(({ record }) => Object.values(record).flatMap((ofUser) => Object.keys(ofUser)));
  expect(questions).toHaveLength(2272);
});

it.each(SET_UPS)('the recorded decisions hold in $name', async (setUp) => {
  // Complete servers would spend more than a minute on hashing the passwords.
  const { address } = await startSecured({ more: kurrentMethods });
  using admin = new JsonClient(plainEndpoint(address, ADMIN.username, ADMIN.password));
  await applySetUp(admin, setUp);
  const more: string[] = [];
  const less: string[] = [];
  for (const [user, decisions] of Object.entries(setUp.record)) {
    using client = new JsonClient(plainEndpoint(address, user, USER_PASSWORD));
    const ask = questioner(setUp, admin, user, client);
    for (const [question, recorded] of Object.entries(decisions)) {
      const [verb = '', subject = ''] = question.split(' ');
      const [ours, theirs] = [openedBy(await ask(verb, subject), subject), openedBy(recorded, subject)];
      for (const stream of new Set([...ours, ...theirs])) {
        const isOpen = ours.includes(stream);
        if (isOpen === theirs.includes(stream) || isReleasedRule(setUp, user, verb, stream)) continue;
        // Our views may show or hide an event as EventStoreDB does in a read of its own stream.
        if (stream !== subject && isOpen === decisions[`read ${stream}`]) continue;
        (isOpen ? more : less).push(`${user}: ${question} (${stream})`);
      }
    }
  }
  expect(more, 'allowed only here').toEqual([]);
  if (setUp.kind === 'team') expect(less, 'denied only here').toEqual([]);
});
