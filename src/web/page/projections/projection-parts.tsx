/**
 * What the view of a projection, its editor and a trial show alike.
 */
import type { VNode } from 'preact';
import { printableLines } from '../../../lib/text/printable.ts';
import { grouped } from '../core/format.ts';
import { here } from '../core/route.ts';
import { Notice } from '../parts/states.tsx';
import { Text } from '../parts/text.tsx';
import type { Projection } from './projections.tsx';

interface Titled {
  title: string;
}

/** Shows the error, if there is one, with a link to the event of the fault. */
export function Fault({ title, error, fault }: Titled & Pick<Projection, 'error' | 'fault'>): VNode | null {
  if (error === undefined) return null;
  return (
    <Notice tone="bad" title={title}>
      <p>
        <Text of={error} />
      </p>
      {fault && (
        <a href={here({ stream: fault.streamId, revision: fault.revision })}>
          Event {fault.revision} of <Text of={fault.streamId} />, at position {grouped(fault.position)}
        </a>
      )}
    </Notice>
  );
}

/** Shows a notice for each warning. */
export function Warnings({ of }: { of: readonly string[] }): VNode[] {
  return of.map((warning) => (
    <Notice tone="warning" title="Check this projection">
      <Text of={warning} />
    </Notice>
  ));
}

/** Names the resource that declares the projection, if there is one. */
export function Declared({ declaredBy }: Projection): VNode | null {
  if (!declaredBy) return null;
  return (
    <Notice tone="warning" title="Kubernetes declares this projection">
      Change it in the GraveyarProjection <Text of={declaredBy} />. The operator undoes changes that differ from that
      resource.
    </Notice>
  );
}

/** Shows the saved script, and marks the line of its fault. */
export function Script({ title, script, kurrentRules, fault }: Titled & Projection): VNode {
  return (
    <Lines
      title={kurrentRules ? `${title}, under KurrentDB's rules` : title}
      lines={script.trimEnd().split(/\r\n?|\n/)}
      marked={fault?.line}
    />
  );
}

/** Shows numbered lines, if there are any. `marked` is counted from 1. */
export function Lines(props: Titled & { lines: readonly string[]; marked?: number | undefined }): VNode | null {
  const { title, lines, marked } = props;
  if (lines.length === 0) return null;
  return (
    <>
      <h2>{title}</h2>
      <ol class="card lines" aria-label={title}>
        {lines.map((line, at) => (
          <li>{at + 1 === marked ? <mark>{printableLines(line)}</mark> : printableLines(line)}</li>
        ))}
      </ol>
    </>
  );
}
