/** Loads both consensus engines, because the offline commands may get data that either of them has written. */
import { loadEngine } from '@synod/node/internal';

/** The engines by their kind. */
export const engineChoices = { raft: await loadEngine('raft'), paxos: await loadEngine('paxos') };
