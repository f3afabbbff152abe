/** Classifies findings by their codes. */

const codesByKind = {
  /** Delays neither elections nor writes, so it explains no symptom. */
  harmless: [
    'CERTIFICATE_EXPIRES',
    'CLIENTS_REFUSED',
    'CLOCK_OFFSET',
    'CLOCK_STEPPED',
    'DISK_FILLING',
    'SNAPSHOT_FAILED',
    'STORE_NEAR_QUOTA',
    'UNKNOWN_PEER',
    'WATCH_SLOW',
  ],
  /** The whole cluster refuses writes. */
  refusesWrites: ['ALARM_CORRUPT', 'ALARM_NOSPACE', 'FROZEN'],
  /** A resource is used up, so a heavy load is worth reporting. */
  strain: ['CPU_STARVED', 'CPU_THROTTLED', 'DISK_SLOW', 'LINK_SATURATED', 'MEMORY_LOW', 'PROCESS_BUSY'],
  /**
   * Can be the consequence of heavy load, so it is listed after that. It is also listed after slow disks and links, which
   * are only reported for the time that the process does not account for.
   */
  followsLoad: ['CONNECTIONS_EXHAUSTED', 'CPU_STARVED', 'OVERLOADED', 'PROCESS_BUSY'],
  /** The process is late, which makes its disk and links seem slow. */
  lateProcess: ['CPU_STARVED', 'CPU_THROTTLED', 'PROCESS_BUSY', 'PROCESS_PAGING', 'PROCESS_STALLED'],
  /** Can explain why a process does not respond, so a node reports it to its peers. */
  silencesProcess: ['CPU_STARVED', 'CPU_THROTTLED', 'PROCESS_PAGING'],
  /** Can explain why a process has ended, so a node reports it to its peers. */
  endsProcess: ['DESCRIPTORS_EXHAUSTED', 'DISK_FILLING', 'DISK_FULL', 'MEMORY_LOW'],
  /** A link works badly, which explains why its ends lag. */
  poorLink: ['LINK_LOSSY', 'LINK_SATURATED', 'LINK_SLOW', 'LINK_UNSTABLE'],
  /** Its beginning has an event of its own, so it is not logged again. */
  hasOwnEvent: [
    'CERTIFICATE_EXPIRED',
    'CERTIFICATE_EXPIRES',
    'DISK_FULL',
    'PROCESS_STALLED',
    'SNAPSHOT_FAILED',
    'STATE_DIVERGED',
  ],
};

/** Returns whether the code of a finding belongs to one of the kinds. */
export function isOfKind(code: string, ...kinds: readonly (keyof typeof codesByKind)[]): boolean {
  return kinds.some((kind) => codesByKind[kind].includes(code));
}
