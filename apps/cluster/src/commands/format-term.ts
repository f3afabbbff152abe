/** Formats a Raft term or a Paxos ballot for display. */
import { formatBallot } from '@synod/paxos';

/** Formats a term with its noun: `term 5` for Raft, `ballot 3.1` for Paxos (round 3 of the first member). */
export function formatTerm(engine: string | undefined, term: number): string {
  return engine === 'paxos' ? `ballot ${formatBallot(term)}` : `term ${term}`;
}
