/** Both consensus engines, for the commands that work with the data of either. */
import { loadEngine } from '@synod/node/internal';

/** The engines by their kind. */
export const engineChoices = { raft: await loadEngine('raft'), paxos: await loadEngine('paxos') };
