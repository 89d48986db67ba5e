/**
 * The way from one process to a CQL database, with everything that can happen on it: calls that are
 * lost before or after they took effect, that take effect long after the caller has given up, that
 * stop halfway (`lagging-replicas.ts`), or are refused.
 */
import { CqlFailure } from '../../../../src/storage/cql/log/log-table.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';

/** How often each thing happens. */
export type Fates = Readonly<Record<'answered' | 'lost' | 'unheard' | 'late' | 'refused' | 'held' | 'partial', number>>;

/** No faults, only delays. */
export const FAIR: Fates = { answered: 1, lost: 0, unheard: 0, late: 0, refused: 0, held: 0, partial: 0 };
/** Far worse than any network. */
export const FOUL: Fates = { answered: 80, lost: 3, unheard: 5, late: 5, refused: 4, held: 3, partial: 5 };
/** No connection. */
export const CUT: Fates = { ...FAIR, answered: 0, refused: 1 };
/** Calls arrive, but no answers. */
export const DEAF: Fates = { ...FAIR, answered: 0, unheard: 1, partial: 1, late: 1 };

const MILLIS = 1000;
const LONGEST_HOLD = 8000 * MILLIS;

export interface Route {
  readonly random: SeededRandom;
  /** Runs an action at the database after a delay in microseconds. */
  readonly there: (delay: number, action: () => void) => void;
  /** Runs an action in the process after a delay in microseconds, unless it has ended. */
  readonly back: (delay: number, action: () => void) => void;
  /** How late a call or its answer can be, in microseconds. Default: 8 s. */
  readonly longest?: number;
  /** Read at each call, and again for its answer. */
  readonly fates: () => Fates;
}

/** The database as a process sees it that reaches it by this route. */
export function overRoute<T extends object>(database: T, route: Route): T {
  return new Proxy(database, {
    get: (target, name) => {
      const method: unknown = Reflect.get(target, name, target);
      if (typeof method !== 'function') return method;
      const { partly } = target as { readonly partly?: Record<typeof name, (...parameters: unknown[]) => unknown> };
      return (...parameters: unknown[]) => {
        return call(
          route,
          () => Reflect.apply(method, target, parameters) as Promise<unknown>,
          () => partly?.[name]?.(...parameters),
        );
      };
    },
  });
}

function call(
  { random, there, back, fates, longest = LONGEST_HOLD }: Route,
  act: () => Promise<unknown>,
  actPartly: () => unknown,
): Promise<unknown> {
  const fate = random.weighted(fates());
  const [way, wayBack] = [random.between(100, 4 * MILLIS), random.between(100, 4 * MILLIS)];
  const long = random.below(longest);
  return new Promise((resolve, reject) => {
    const fail = (outcome: CqlFailure['outcome']): void => {
      back(way + wayBack, () => {
        reject(new CqlFailure(outcome, `simulated: ${fate}`));
      });
    };
    if (fate === 'refused') {
      fail('nothing-done');
      return;
    }
    // The caller may give up long before the call reaches the database, or never hear of it.
    if (fate !== 'answered' && fate !== 'held') fail('unknown');
    if (fate === 'partial') there(way, actPartly);
    if (fate === 'lost' || fate === 'partial') return;
    there(fate === 'late' ? way + long : way, () => {
      act().then((answer) => {
        back(fate === 'held' ? wayBack + long : wayBack, () => {
          if (fates().answered > 0) resolve(answer);
          else reject(new CqlFailure('unknown', 'simulated: cut off'));
        });
      }, reject);
    });
  });
}
