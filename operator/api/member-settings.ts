/**
 * The settings of members in the spec of a GraveyarCluster, and schema helpers that the rest of the
 * spec shares. A new setting gets no field here, because `spec.config` passes it on.
 */
import * as z from 'zod';

/** A CEL rule of the API server. */
export interface Rule {
  readonly rule: string;
  /** The field that a failure names, relative to the object of the rule. */
  readonly fieldPath?: string;
  readonly message?: string;
  readonly messageExpression?: string;
}

export const rules = (...list: Rule[]): { 'x-kubernetes-validations': Rule[] } => ({
  'x-kubernetes-validations': list,
});

export const mebibytes = z
  .string()
  .max(16)
  .regex(/^[1-9][0-9]*(Mi|Gi)$/);

const mebibytesOrNone = z
  .string()
  .max(16)
  .regex(/^(0|[1-9][0-9]*(Mi|Gi))$/);

export const settings = z
  .object({
    electionTimeoutMillis: z
      .int()
      .min(100)
      .max(60_000)
      .default(1000)
      .describe('Time without a leader before an election starts, in milliseconds.'),
    heartbeatIntervalMillis: z
      .int()
      .min(10)
      .max(10_000)
      .default(100)
      .describe('Interval of the heartbeats of a leader, in milliseconds.'),
    logLevel: z
      .enum(['silent', 'fatal', 'error', 'warn', 'info', 'debug'])
      .default('info')
      .describe('Lowest level to log.'),
    logSize: mebibytes
      .default('64Mi')
      .describe(
        'How much the Raft log may grow before its old part is deleted, 1Mi to 64Gi. It bounds the restart time.',
      ),
    segmentSize: mebibytes.default('64Mi').describe('Size of a segment of the Raft log, 1Mi to 1Gi.'),
    reclaimRate: mebibytesOrNone
      .describe(
        'How much each member reads and writes per second to free the disk space of removed events, at most 64Gi. The value 0 pauses this work, but does not pause erasures. The default is the same as for --reclaim-rate.',
      )
      .exactOptional(),
    diskReserve: mebibytesOrNone
      .describe(
        'Free space of a volume below which no events are appended, at most 1024Gi. The reserve is for deletions and compactions. Default: 1Gi on a volume of 10Gi or more, and up to half of a smaller volume.',
      )
      .exactOptional(),
    workers: z
      .int()
      .min(0)
      .max(64)
      .describe(
        'Threads of each member that serve the connections of clients. Each needs 96Mi of the memory limit, beyond the first 256Mi. The default is the same as for --workers.',
      )
      .exactOptional(),
    gracePeriodSeconds: z
      .int()
      .min(0)
      .max(3600)
      .default(10)
      .describe('Time for a shutdown to transfer leadership and finish accepted requests, in seconds.'),
  })
  .meta(
    rules(
      {
        rule: 'self.electionTimeoutMillis >= 5 * self.heartbeatIntervalMillis',
        message: 'electionTimeoutMillis must be at least 5 times heartbeatIntervalMillis',
      },
      {
        rule: '!isQuantity(self.logSize) || !isQuantity(self.segmentSize) || quantity(self.logSize).compareTo(quantity(self.segmentSize)) >= 0',
        message: 'logSize must be at least segmentSize, as the log is deleted by whole segments',
      },
      {
        rule: "!isQuantity(self.logSize) || quantity(self.logSize).compareTo(quantity('64Gi')) <= 0",
        message: 'logSize must be at most 64Gi',
      },
      {
        rule: "!isQuantity(self.segmentSize) || quantity(self.segmentSize).compareTo(quantity('1Gi')) <= 0",
        message: 'segmentSize must be at most 1Gi',
      },
      {
        rule: "!has(self.reclaimRate) || !isQuantity(self.reclaimRate) || quantity(self.reclaimRate).compareTo(quantity('64Gi')) <= 0",
        message: 'reclaimRate must be at most 64Gi',
      },
      {
        rule: "!has(self.diskReserve) || !isQuantity(self.diskReserve) || quantity(self.diskReserve).compareTo(quantity('1024Gi')) <= 0",
        message: 'diskReserve must be at most 1024Gi',
      },
    ),
  );
