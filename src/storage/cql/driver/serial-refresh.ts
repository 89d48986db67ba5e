/**
 * Works around a race in the driver (NODEJS-681, open in 4.10.0). After all servers have been
 * unreachable, it listens twice for the loss of its control connection, and then replaces that
 * connection twice at once. One attempt clears the fields that the other one uses. The resulting
 * TypeError is an unhandled rejection, which ends the process.
 */

/** The private part of the driver's control connection that has the race. */
export interface ControlConnection {
  /** Replaces the connection. With `hosts`, a running attempt continues with the next host. */
  _refresh(hosts?: unknown): Promise<void>;
}

/** Lets one attempt run at a time. All calls during an attempt share one further attempt. */
export function refreshSerially(control: ControlConnection): void {
  const refresh = control._refresh.bind(control);
  let running: Promise<void> = Promise.resolve();
  let next: Promise<void> | null = null;
  control._refresh = (hosts) => {
    if (hosts !== undefined) return refresh(hosts);
    next ??= running = running.then(() => {
      next = null;
      // The driver schedules its own retries, and does not handle a rejection.
      return refresh().catch(() => undefined);
    });
    return next;
  };
}
