/** Reports nodes that refuse to go on because they doubt their state, or because a second cluster could arise. */
import type { NodeStatusDocument } from '../documents/status-documents.js';
import type { Symptom } from './cluster-view.js';

type Remedy = readonly [severity: Symptom['severity'], effect: string, next: string];

/** Returns the remedies for such problems in the status of a node, by code. */
export function doubtRemedies({ id, addresses }: NodeStatusDocument): Readonly<Record<string, Remedy>> {
  return {
    STATE_DISPUTED: [
      'critical',
      `${id} refuses clients, because either state can be the wrong one.`,
      `Start all voters. Fix the cause, and restart the nodes. If no majority agrees then, copy the data directories, and ${keepAdvice(addresses)} for the voter whose state you want to keep.`,
    ],
    SEED_MISMATCH: [
      'critical',
      'The cluster does not start.',
      'Stop all members, and restore each from the same snapshot into an empty directory.',
    ],
    PEERS_INCOMPLETE: [
      'warning',
      'No voter can be added.',
      `Restart ${id} with join (--join) set to the address of another member, or with all voters in peers (--peers).`,
    ],
    RECOVERY_REFUSED: [
      'critical',
      `${id} has stopped. Its former cluster goes on.`,
      `Put back the directory of ${id} from before the recovery, or replace ${id}.`,
    ],
    EPOCH_ENDED: [
      'critical',
      `${id} has stopped. The recovered node goes on.`,
      `Let a node with a new id and an empty directory join the recovered node, in place of ${id}.`,
    ],
  };
}

/** Says how to declare the state of a node correct. */
export function keepAdvice({ client }: NodeStatusDocument['addresses']): string {
  return client === '' ? 'call keepState()' : 'run "synod resync --keep --endpoint URL"';
}
