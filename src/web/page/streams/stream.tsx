/**
 * One stream: its facts, its events, and the actions that the user may take on it.
 */
import type { VNode } from 'preact';
import { counted, describeDuration } from '../../../lib/text/quantities.ts';
import { USER_STREAMS } from '../../../domain/access/default-acl.ts';
import { HttpApiError } from '../core/api.ts';
import { grouped } from '../core/format.ts';
import { useSession } from '../core/rights.ts';
import { link } from '../core/route.ts';
import type { PageRoute } from '../core/route.ts';
import type { MetadataJson } from '../core/shapes.ts';
import { useLoad } from '../core/use-load.ts';
import { FirstAppend } from '../events/append.tsx';
import { Heading } from '../parts/heading.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Facts, Text } from '../parts/text.tsx';
import { useSearch } from '../search/use-search.tsx';
import { DeleteStream, EraseStream } from './removal.tsx';
import { ACL_LABELS, EditAcl, EditRetention } from './stream-settings.tsx';
import { countOf, loadFacts } from './stream-facts.ts';
import type { StreamFacts } from './stream-facts.ts';

const POLL_MILLIS = 3_000;

/** Shows the stream that the URL names. */
export function Stream({ params }: PageRoute): VNode {
  const session = useSession();
  const name = params.get('name') ?? '';
  const loaded = useLoad((signal) => loadFacts(name, signal), name, POLL_MILLIS);
  const known = loaded.value;
  const isHidden = loaded.error instanceof HttpApiError && loaded.error.code === 'PERMISSION_DENIED';
  const { actions, results } = useSearch(params, name);
  const may = (need: Parameters<typeof session.mayOn>[0]): boolean =>
    session.mayOn(need, name, known?.stored?.metadata?.acl);
  return (
    <>
      <Heading title={name || 'Stream'} above={session.maySome('read') && <a href={link('streams')}>Streams</a>}>
        {known !== null && actions}
        {known && may('append') && (
          <a class="button" href={link('append', { name, expect: known.kept?.last ?? 'any' })}>
            Append
          </a>
        )}
        {known?.stored && may('changeMetadata') && [<EditRetention facts={known} />, <EditAcl facts={known} />]}
        {(known ?? isHidden) && may('delete') && <DeleteStream name={name} facts={known} />}
        {(known !== undefined || isHidden) && may('erase') && (
          <EraseStream name={name} facts={known} mayDelete={may('delete')} />
        )}
      </Heading>
      <Await on={loaded}>
        {(facts) =>
          facts === null ? (
            <Empty title="This stream was deleted for good">
              <p>It can never be read or appended to again. Use another stream id.</p>
            </Empty>
          ) : (
            <>
              <Summary facts={facts} />
              {results(
                <FirstAppend
                  title={facts.stored?.deleted ? 'This stream is deleted' : 'This stream has no events'}
                  stream={name}
                  may={may('append')}
                />,
              )}
            </>
          )
        }
      </Await>
    </>
  );
}

function Summary({ facts }: { facts: StreamFacts }): VNode {
  const { kept, stored } = facts;
  const fallback = useSession().defaultAcl?.[USER_STREAMS] ? 'and by the default ACL' : 'no ACL';
  const { acl = {}, custom = '', ...limits }: MetadataJson = stored?.metadata ?? {};
  const lists = ACL_LABELS.flatMap(([list, label]) => {
    const names = acl[list];
    return names === undefined ? [] : [`${label}: ${names.join(', ') || 'administrators'}`];
  });
  const keeps = [
    limits.maxCount !== undefined && counted(limits.maxCount, 'event'),
    limits.maxAgeSeconds !== undefined && describeDuration(limits.maxAgeSeconds * 1000),
  ].filter(Boolean);
  const of: Parameters<typeof Facts>[0]['of'] = [
    ['Events', grouped(countOf(facts)), kept && `revisions ${grouped(kept.first)} to ${grouped(kept.last)}`],
  ];
  if (stored !== null) {
    of.push(['Retention', keeps.join(', ') || 'Forever', keeps.length === 0 ? 'no limit' : 'older events are removed']);
    of.push(['Access', lists.length === 0 ? 'By roles' : 'By ACL', <Text of={lists.join(' · ') || fallback} />]);
  }
  return (
    <>
      <Facts as="tiles" of={of} />
      {custom !== '' && (
        <Facts
          as="list"
          of={[
            [
              'Metadata',
              <code>
                <Text of={custom} />
              </code>,
            ],
          ]}
        />
      )}
    </>
  );
}
