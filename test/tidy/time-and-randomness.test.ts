// The product takes time and random numbers from ports, so that simulations can replace them.
import ts from 'typescript-6';
import { describe, expect, it } from 'vitest';
import { findAll, productSources } from './sources.ts';

const TIMERS = new Set(['setTimeout', 'setInterval', 'setImmediate']);
const GLOBALS = new Set(['Date.now', 'performance.now', 'Math.random', 'process.hrtime', 'crypto.randomUUID']);
const PORTS = new Set(['src/lib/clock.ts', 'src/lib/random.ts', 'src/web/page/time.ts']);

/**
 * Files that need the time of day, for people or for other programs. Durations are measured with
 * the monotonic clock, which cannot be set.
 */
const WALL_CLOCK_READERS = new Set([
  // The test store has a clock that a test sets ahead.
  'src/testing/test-store.ts',
  // An import reports the times that are in the future.
  'src/tools/import-export/event-times.ts',
  'src/tools/import-export/verify/judge-matches.ts',
  'src/tools/import-export/verify/judge-rest.ts',
  // The lag of a read model is the age of an event.
  'src/client/read-models/read-model.ts',
  // A cached state also ages while the machine is suspended.
  'src/client/commands/state-cache.ts',
  // The age of unarchived events, and the window of the archive.
  'src/jobs/archive/archive-maintenance.ts',
  'src/jobs/archive/archive-watch.ts',
  'src/jobs/archive/archiver.ts',
  'src/tools/own-events.ts',
  'src/cli/restore/moment-flags.ts',
  'src/cli/restore/extract-command.ts',
  'src/lib/clock.ts',
  'src/lib/checked-clock.ts',
  'src/cluster/rollback-detection/rollback-detector.ts',
  'src/cli/backup/prune-command.ts',
  'src/cli/certs/create-certificates.ts',
  'src/cli/certs/show-certificates.ts',
  'src/cli/cluster/cluster-command.ts',
  'src/jobs/consumer-groups/consumer-groups.ts',
  'src/jobs/consumer-groups/delay/store-clock.ts',
  'src/jobs/consumer-groups/feed/group-feed.ts',
  'src/jobs/consumer-groups/group-status.ts',
  'src/grpc/kurrent/append/batch-deadlines.ts',
  'src/grpc/kurrent/gossip.ts',
  'src/grpc/kurrent/consumer-groups/view-answers.ts',
  'src/grpc/kurrent/read/subscription.ts',
  'src/pipeline/append/event-clock.ts',
  'src/pipeline/import/move.ts',
  'src/storage/state/read/event-reads.ts',
  'src/storage/state/read/visible-appends.ts',
  'src/storage/cql/removal/work-clock.ts',
  'src/grpc/grpc-js/client-certificates.ts',
  'src/runtime/net/tls/tls-files.ts',
  'src/runtime/net/tls/optional-tls.ts',
  'src/server/monitoring-server.ts',
  'src/web/history.ts',
  'src/web/api/http-api.ts',
  'src/web/api/member-methods.ts',
  'src/wire/call-deadline.ts',
  'src/jobs/webhooks/pusher.ts',
  'src/jobs/webhooks/webhooks.ts',
  'src/cluster/membership/joining/joining.ts',
  'src/cluster/membership/healing.ts',
  'src/cluster/replicated-store.ts',
  'src/cluster/stuck-detector.ts',
  'src/server/clock/clock-watch.ts',
  'src/security/accounts/accounts.ts',
  'src/security/accounts/admin-reset.ts',
  'src/cli/access/reset-admin.ts',
  'src/cli/events/follow-until.ts',
  'src/cli/program.ts',
  'src/tools/import-export/from-store/settle-streams.ts',
  'src/tools/import-export/from-store/stream-plan.ts',
  'src/security/authentication/authenticator.ts',
  'src/jobs/projections/status/status.ts',
  'src/security/open-operations.ts',
  'src/security/authentication/jwt/jwt-verifier.ts',
  'operator/observe/members/member-tls.ts',
  'operator/controller/reconciler.ts',
  'operator/declared/report-result.ts',
  'operator/declared/user-reconciler.ts',
  'src/tools/verify/saved-runs.ts',
  'operator/kubernetes/checked-clock.ts',
  'operator/kubernetes/event-recorder.ts',
  'operator/kubernetes/lease-election.ts',
]);

describe('time and random numbers', () => {
  it('come only from src/lib/clock.ts and src/lib/random.ts, and in the page from its time.ts', () => {
    const others = productSources.filter(({ path }) => !PORTS.has(path));
    const used = findAll(others, (node) => {
      if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && TIMERS.has(node.expression.text)) {
        return node.expression.text;
      }
      if (ts.isPropertyAccessExpression(node) && GLOBALS.has(node.getText())) return node.getText();
      if (ts.isNewExpression(node) && node.expression.getText() === 'Date' && (node.arguments?.length ?? 0) === 0) {
        return 'new Date()';
      }
      return null;
    });
    expect(used).toEqual([]);
    const importers = others.filter(({ imports }) => imports.some((to) => to.startsWith('node:timers')));
    expect(importers.map(({ path }) => path)).toEqual([]);
  });
});

describe('the wall clock', () => {
  it('is read only by files that need the time of day', () => {
    const used = findAll(
      productSources.filter(({ path }) => !WALL_CLOCK_READERS.has(path)),
      (node) => (ts.isPropertyAccessExpression(node) && node.name.text === 'nowMicros' ? node.getText() : null),
    );
    expect(used).toEqual([]);
  });
});
