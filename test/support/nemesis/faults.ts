/**
 * The faults that tests inject into clusters, by name: one list for both simulations and for the
 * chaos of real processes. Each of them carries out those that are possible in its world.
 */
export const FAULTS = {
  // Processes. A simulated crash is a loss of power.
  crash: 'kill -9 of one member',
  crashSoon: 'a crash some actions later, often soon after another fault',
  crashBriefly: 'kill -9 of one member, restarted at once',
  crashAll: 'kill -9 of all members together',
  crashMajority: 'kill -9 of a majority',
  pause: 'SIGSTOP, SIGCONT',
  stutter: 'SIGSTOP for a moment, five times',
  restart: 'SIGTERM and start of one member',
  restartAll: 'rolling restart',
  clockJump: 'the wall clock of one machine jumps ahead or back',

  // Links.
  split: 'partition: two groups of members',
  oneWay: 'one-way partition: two groups of members',
  isolate: 'partition: one member from everything',
  isolateFromPeers: 'partition: one member from its peers, not from clients',
  isolateFromClients: 'partition: one member from clients, not from its peers',
  deaf: 'one-way partition: one member receives nothing',
  deafToPeers: 'one-way partition: one member receives nothing from its peers',
  mute: 'one-way partition: nothing that one member sends arrives',
  cutLink: 'partition: two members cannot reach each other',
  mend: 'the end of all partitions',
  slowLink: 'slow link: 400 kbit/s, queue of 300 ms, then loss',
  thinLink: 'thin link: 1 Mbit/s',
  farMember: 'distance: round trips of up to 400 ms to one member, with jitter',
  farApart: 'distance: round trips of up to 400 ms between all members, with jitter',
  lossyLink: 'lossy link: nothing passes for a third of the time',
  weather: 'loss, duplication and delay on all links',

  // Disks.
  stall: 'a disk that does not answer for a while',
  hangSyncs: 'hung disk: no sync returns',
  hangWrites: 'hung disk: no write returns',
  failDisk: 'a disk whose writes fail',
  fullDisk: 'full disk',
  flip: 'flipped bits',
  wipe: 'an empty disk',
  setBack: 'a disk that is set back to an older state',
  replaceWiped: 'lost disk: removed, rejoined as a learner, promoted',
  replaceWipedAtOnce: 'lost disk: rejoined as a learner, replaced the lost member in one step',
  loseTarget: 'the target of the archive is away, and kill -9 of the leader meanwhile',
  damageBits: 'damage to a minority: flipped bits in a file',
  damageLength: 'damage to a minority: a truncated file',
  damageRevert: 'damage to a minority: a part of a file reverts to older content',
  powerAll: 'power loss of all members together',
  powerPaused: 'power loss of one member while another is paused',

  // Servers over a CQL database.
  crashLeader: 'kill -9 of the leader',
  pauseLeader: 'SIGSTOP of the leader, past its lease',
  crashDatabaseNode: 'kill -9 of one database node',
  crashDatabase: 'kill -9 of all database nodes',
  pauseDatabaseNode: 'SIGSTOP of one database node',
  slowDatabaseNode: 'one database node runs only in short bursts',
  cutDatabaseNode: 'one database node is cut off from the others',
  muteDatabaseNode: 'one database node is cut off from the servers',
  staleDatabaseNode: 'one database node misses writes for good, and a new server reads them',
  pauseDatabaseMajority: 'SIGSTOP of two database nodes',
  dropAnswers: 'the proxy drops 2% of the answers',
  holdAnswers: 'the proxy holds 2% of the answers for up to 8 s',
  cutAnswers: 'the proxy cuts the connection at 2% of the answers',
  muteDatabase: 'the proxy drops all answers',

  // Operations, which are no faults, but must not disturb the cluster either.
  transfer: 'leadership transfer',
  campaign: 'an election without need',
  forgetLeader: 'a member that forgets its leader',
  compact: 'compaction of the log',
  membership: 'any change of the configuration, sensible or not',
  retire: 'the end of members that were removed',
  add: 'a new learner',
  promote: 'a learner that becomes a voter',
  remove: 'the removal of a member',
  replace: 'a learner that takes the place of a voter',
} as const;

export type FaultName = keyof typeof FAULTS;
