/**
 * The one order in which the parts of a server stop: at its end, after a failed start, and in the
 * test kit. The test kit loads this file, so it imports only the types of the parts.
 */
import type { GrpcServer } from '../grpc/grpc-server.ts';
import type { ConsumerGroups } from '../jobs/consumer-groups/consumer-groups.ts';
import type { Projections } from '../jobs/projections/projections.ts';
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import type { EventPipeline } from '../pipeline/event-pipeline.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import type { AccessControl } from '../security/access-control.ts';
import type { ServerTls } from './access/open-tls.ts';
import type { RequirementWatch } from './access/remembered-authentication.ts';
import type { LeaderLabel } from './kubernetes/leader-label.ts';
import type { MonitoringServer } from './monitoring-server.ts';
import type { ServedBackups } from './open-backups.ts';

/** The parts that have been started. */
export interface StartedParts {
  stopCollecting?: () => void;
  stopLending?: () => void;
  stopWatching?: () => void;
  requirement?: RequirementWatch | null;
  stopMarking?: () => void;
  stopTruncatingAudit?: () => void;
  stopNoting?: () => Promise<void>;
  tls?: ServerTls;
  http?: MonitoringServer;
  node?: ReplicatedNode;
  pipeline?: EventPipeline;
  groups?: ConsumerGroups;
  projections?: Projections;
  access?: AccessControl;
  backups?: ServedBackups;
  grpc?: GrpcServer;
  label?: LeaderLabel | null;
}

/** The longest that a leadership transfer may delay the stop. */
const TRANSFER_MILLIS = 3_000;
/** How long Kubernetes nodes may still send new connections to a pod that is terminating. */
const ENDPOINT_LAG_MILLIS = 2_000;

/**
 * First ends the jobs, then transfers leadership, so that new calls go to the next leader. Then it
 * ends the calls, the work they started, and the store. Metrics stay available until the end.
 * A part that fails does not keep the others running, because the process may start them again.
 * Rejects with the first failure at the end, unless `onFailure` is given.
 */
export async function stopParts(
  parts: StartedParts,
  clock: Clock,
  graceMillis: number,
  onFailure?: (error: unknown) => void,
): Promise<void> {
  const { tls, http, node, pipeline, groups, access, backups, grpc, label } = parts;
  const end = clock.monotonicMillis() + graceMillis;
  const left = (): number => Math.max(0, end - clock.monotonicMillis());
  parts.stopCollecting?.();
  parts.stopLending?.();
  parts.stopWatching?.();
  parts.stopMarking?.();
  parts.stopTruncatingAudit?.();
  const steps: readonly (() => unknown)[] = [
    () => Promise.all([groups?.stop(), backups?.stop(), parts.projections?.close()]),
    () => handOver(parts, clock, graceMillis),
    () => label?.stop(),
    () => grpc?.stop(left(), http?.stopApi(left())),
    () => access?.audit.stop(),
    () => access?.trail.flush(left()),
    () => access?.stop(),
    () => parts.requirement?.stop(),
    () => pipeline?.stop(),
    () => parts.stopNoting?.(),
    () => node?.close(),
    () => http?.stop(),
    () => tls?.close(),
  ];
  const failures: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      if (onFailure === undefined) failures.push(error);
      else onFailure(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}

/**
 * Passes the clients on to the other members, if this one has served any. In a pod, the server
 * keeps accepting and forwarding calls until Kubernetes has stopped sending new connections.
 */
async function handOver({ node, grpc, label = null }: StartedParts, clock: Clock, graceMillis: number): Promise<void> {
  if (grpc === undefined || node === undefined || node.admin.status().members.length <= 1) return;
  await node.transferLeadership(Math.min(TRANSFER_MILLIS, graceMillis / 2));
  if (label !== null) await Promise.all([label.stop(), delay(clock, Math.min(ENDPOINT_LAG_MILLIS, graceMillis / 4))]);
}
