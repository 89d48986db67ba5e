/**
 * Says what users lose in a move, and gives the command that restores it.
 *
 * Invariants: a command grants only actions that read; a name from the source acts neither in the
 * shell nor as a wildcard.
 */
import { hash } from 'node:crypto';
import { limits } from '../../../../domain/limits.ts';
import { printable } from '../../../../lib/text/printable.ts';
import { shellQuoted } from '../../../../lib/text/shell-quoted.ts';
import { ALL_STREAMS } from '../../../../domain/access/role.ts';
import { LOST_ACCESS } from '../findings.ts';
import type { Findings } from '../findings.ts';

/** One stream, or all streams that begin with the name. */
export interface StreamSet {
  readonly name: string;
  readonly isPrefix: boolean;
}

const EXAMPLES_MAX = 5;
/** A role has room for the patterns of two actions. */
const PATTERNS_MAX = limits.grantsPerRole / 2;

/** What one user loses. Its size does not grow with the number of streams. */
export class Loss {
  readonly user: string;
  /** The subscriptions, views and streams that refuse the user. */
  readonly refusals = new Set<string>();
  /** Only the ACL of `$all` admits the user to one of the subscriptions. */
  lacksAclOfAll = false;
  readonly #streams = new Set<string>();
  readonly #views = new Set<string>();
  readonly #patterns = { backup: new Set<string>(), read: new Set<string>() };
  readonly #unnamable = { backup: new Set<string>(), read: new Set<string>() };
  readonly #widest: string;

  /** The pattern `widest` replaces patterns that are too many for a role. */
  constructor(user: string, widest = ALL_STREAMS) {
    this.user = user;
    this.#widest = widest;
  }

  /** Notes that the view hides these streams here. */
  misses(streams: StreamSet, view: string): void {
    addExample(this.#streams, labelOf(streams));
    addExample(this.#views, view);
  }

  /** Notes a grant for the command. */
  needs(action: 'backup' | 'read', streams: StreamSet): void {
    const patterns = this.#patterns[action];
    const pattern = streams.isPrefix ? `${streams.name}*` : streams.name;
    if (patterns.has(this.#widest)) return;
    if (streams.name.includes('*') || printable(pattern) !== pattern) {
      addExample(this.#unnamable[action], labelOf(streams));
    } else if (pattern === this.#widest || patterns.add(pattern).size > PATTERNS_MAX) {
      this.#patterns[action] = new Set([this.#widest]);
      this.#unnamable[action].clear();
    }
  }

  /** Returns the text that follows the names of the users, or null if nothing is lost. */
  describe(): { readonly text: string; readonly grants: readonly string[] } | null {
    const losses: string[] = [];
    if (this.#views.size > 0)
      losses.push(`would miss the events of ${listed(this.#streams)} in ${listed(this.#views)}`);
    if (this.refusals.size > 0) losses.push(`may be denied access to ${[...this.refusals].join(', ')}`);
    if (losses.length === 0) return null;
    const sentences = [`${losses.join(', and ')}.`];
    const unnamable = new Set([...this.#unnamable.backup, ...this.#unnamable.read]);
    if (unnamable.size > 0)
      sentences.push(`No grant can name ${listed(unnamable)}, so change the ACLs of those streams instead.`);
    if (this.lacksAclOfAll) sentences.push('Subscriptions to $all also need a role that the ACL of $all names.');
    const grants = Object.entries(this.#patterns).flatMap(([action, patterns]) =>
      [...patterns].sort().map((pattern) => `${action} on ${pattern}`),
    );
    if (grants.length > 0) {
      const reach = this.#patterns.backup.size > 0 ? 'whatever their ACLs say' : 'unless their ACLs forbid it';
      sentences.push(
        'The following command restores this access.',
        `It also gives access to the events, the metadata and the consumer groups of all streams that its grants match, ${reach}.`,
        'That includes later streams and the results of later projections. The users can then read these streams through every view.',
      );
    }
    return { text: sentences.join(' '), grants };
  }
}

/** Users with the same loss share a finding, which ends with their command. */
export function reportLosses(findings: Findings, losses: readonly Loss[]): void {
  for (const alike of Map.groupBy(losses, (loss) => JSON.stringify(loss.describe())).values()) {
    const described = alike[0]?.describe() ?? null;
    if (described === null) continue;
    const { text, grants } = described;
    const users = alike.map(({ user }) => user);
    // The name follows from the grants, so no command changes the rights that another one gave.
    const role = `kurrentdb-view-${hash('sha256', JSON.stringify(grants)).slice(0, 12)}`;
    const flags = [...grants.flatMap((grant) => ['--grant', grant]), ...users.flatMap((user) => ['--give-to', user])];
    const advice = ` After the move, run it for those who need this access: graveyar roles set ${role} ${flags.map(shellQuoted).join(' ')}`;
    findings.needsAttention(LOST_ACCESS, `${namedUsers(users)} ${text}${grants.length > 0 ? advice : ''}`);
  }
}

/** Returns the beginning of a sentence about these users. */
export function namedUsers(users: readonly string[]): string {
  return `${users.length === 1 ? 'User' : 'Users'} ${users.map((user) => `"${user}"`).join(', ')}`;
}

function labelOf({ name, isPrefix }: StreamSet): string {
  if (!isPrefix) return `"${name}"`;
  if (name === '$$') return 'metadata streams';
  return name === '' ? 'streams without an ACL' : `"${name}…"`;
}

function addExample(examples: Set<string>, example: string): void {
  if (examples.size <= EXAMPLES_MAX) examples.add(example);
}

function listed(examples: ReadonlySet<string>): string {
  return [...examples].slice(0, EXAMPLES_MAX).join(', ') + (examples.size > EXAMPLES_MAX ? ' and others' : '');
}
