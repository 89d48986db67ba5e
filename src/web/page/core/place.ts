/**
 * Keeps the reader's place: the scroll position of each step of the history, and the focus. The
 * browser cannot, because a view is empty until its data has arrived.
 *
 * Invariant: the history's state has only the number of the step.
 */
import { monotonicMillis } from '../time.ts';

/** A view that loads for longer is not scrolled any more, because that would surprise. */
const RESTORE_MILLIS = 10_000;
/** If the focused element goes, the nearest of these that stays takes the focus. */
const REGIONS = 'dialog, .table, main';

const steps: { address: string; top: number }[] = [];
let current = -1;
let isReplacing = false;
let restoreUntil = 0;
let focused: HTMLElement[] = [];

/** Follows the history and the focus. `addressNow` returns the address as links have it. */
export function keepPlace(addressNow: () => string): void {
  const arrive = (): void => {
    const known = (history.state as { step: number } | null)?.step;
    current = known ?? current + Number(!isReplacing);
    isReplacing = false;
    const before = known === undefined ? undefined : steps[known];
    steps[current] = { address: addressNow(), top: before?.top ?? scrollY };
    restoreUntil = before === undefined ? 0 : monotonicMillis() + RESTORE_MILLIS;
    history.replaceState({ step: current }, '');
    restore();
  };
  history.scrollRestoration = 'manual';
  arrive();
  addEventListener('popstate', arrive);
  addEventListener('scroll', () => {
    const step = steps[current];
    if (step !== undefined && monotonicMillis() >= restoreUntil) step.top = scrollY;
  });
  for (const name of ['wheel', 'pointerdown', 'keydown']) addEventListener(name, () => (restoreUntil = 0));
  addEventListener('pointerdown', () => (focused = []));
  addEventListener('focusin', (event) => (focused = event.composedPath().filter((one) => one instanceof HTMLElement)));
  new MutationObserver(restore).observe(document.body, { childList: true, subtree: true });
}

function restore(): void {
  if (monotonicMillis() < restoreUntil) scrollTo({ top: steps[current]?.top ?? 0 });
  if (document.activeElement !== document.body || focused[0]?.isConnected !== false) return;
  const region = focused.find((one) => one.isConnected && one.matches(REGIONS));
  region?.setAttribute('tabindex', '-1');
  region?.focus({ preventScroll: true });
}

/** Goes to an address without adding a step to the history. */
export function replaceStep(address: string): void {
  isReplacing = true;
  location.replace(address);
  isReplacing = false;
}

/** Leaves the current step for an address, so that Back does not return to it. */
export function leaveStep(address: string): void {
  const [previous, own] = [steps[current - 1], steps[current]];
  if (own?.address === '') return;
  if (own === undefined || previous?.address !== address) {
    replaceStep(address);
    return;
  }
  // Going back takes a moment, in which a second click must not go back further.
  own.address = '';
  previous.top = scrollY;
  history.back();
}
