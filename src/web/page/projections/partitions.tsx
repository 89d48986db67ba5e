/**
 * The partitions of a projection, in pages, and the state of one of them.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { get, unless } from '../core/api.ts';
import { go, here } from '../core/route.ts';
import { useLoad } from '../core/use-load.ts';
import { Payload } from '../events/payload.tsx';
import { Field, Form } from '../parts/form.tsx';
import { Await, Empty } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import { POLL_MILLIS } from './projections.tsx';

const PAGE_PARTITIONS = 30;

interface PartitionsPage {
  readonly partitions: readonly string[];
  readonly nextPageToken: string;
}

/** Shows the list, and the state of `partition`. */
export function Partitions({ name, partition }: { name: string; partition: string }): VNode {
  const [tokens, setTokens] = useState<string[]>([]);
  const load = async (signal: AbortSignal): Promise<PartitionsPage | null> => {
    for (let pageToken = tokens.at(-1); ;) {
      const query = { name, pageToken, pageSize: PAGE_PARTITIONS };
      const asked = get<PartitionsPage>('projections/-/partitions', query, signal);
      const page = await asked.catch(unless('INVALID_ARGUMENT'));
      // After a reset, the list begins again.
      if (page === null) setTokens([]);
      if (page === null || page.partitions.length > 0 || page.nextPageToken === '') return page;
      pageToken = page.nextPageToken;
    }
  };
  const loaded = useLoad(load, [name, tokens], POLL_MILLIS);
  const keys = loaded.value?.partitions.filter(Boolean) ?? [];
  const next = loaded.value?.nextPageToken ?? '';
  return (
    <>
      <Await on={loaded}>
        {() => (
          <div class="shortcuts" role="group" aria-label="Keys with a state">
            {keys.toSorted().map((key) => (
              <a key={key} class="chip" href={here({ partition: key })} aria-current={key === partition}>
                <Text of={key} />
              </a>
            ))}
          </div>
        )}
      </Await>
      {(next !== '' || tokens.length > 0) && (
        <div class="pager">
          <button disabled={tokens.length === 0} onClick={() => setTokens(tokens.slice(0, -1))}>
            Previous
          </button>
          <button disabled={next === ''} onClick={() => loaded.isStale || setTokens([...tokens, next])}>
            Next
          </button>
        </div>
      )}
      <Partition
        name={name}
        partition={partition}
        hint={keys.length > 0 ? 'Choose a partition' : 'There is no state without a partition'}
      />
    </>
  );
}

function Partition({ name, partition, hint }: { name: string; partition: string; hint: string }): VNode {
  // As text, numbers keep all their digits.
  const query = { name, partition, payloads: 'text' };
  const loaded = useLoad(
    (signal) => get<{ stateText?: string; resultText?: string }>('projections/-/state', query, signal),
    query,
    POLL_MILLIS,
  );
  return (
    <>
      <Form
        button="Show"
        submit={(values) => {
          go(here({ partition: values('partition') }));
          return Promise.resolve();
        }}
      >
        <Field
          name="partition"
          label="Partition"
          value={partition}
          hint="Leave it empty if the script has no partitions."
        />
      </Form>
      <Await on={loaded}>
        {({ stateText, resultText }) =>
          stateText ? (
            <>
              <Payload title="State" file="state" text={stateText} base64={undefined} />
              {resultText !== stateText && (
                <Payload title="Result" file="result" text={resultText} base64={undefined} />
              )}
            </>
          ) : (
            <Empty title={partition === '' ? hint : 'This partition has no state'} />
          )
        }
      </Await>
    </>
  );
}
