/** Predefined scripts of writes and faults, for comparing Raft with Multi-Paxos. Each starts by electing n1. */

/** A script with a description. */
interface FaultScript {
  readonly title: string;
  /** What happens, and what the engines do. */
  readonly text: string;
  /** The script, encoded as the query string of a playground link. */
  readonly query: string;
}

/** Encodes a script as a query string. `actions` maps a time in milliseconds to actions, separated by spaces. */
function queryOf(nodeCount: number, actions: Readonly<Record<number, string>>): string {
  const timed = Object.entries(actions).flatMap(([atMs, texts]) =>
    texts.split(' ').map((text) => `${atMs}:${text}`),
  );
  return `nodes=${nodeCount}&seed=1&timeouts=on&script=${timed.join(',')}`;
}

/** The scripts. The first is the playground's default, and shows a case in which the engines behave differently. */
export const faultScripts: readonly [FaultScript, ...FaultScript[]] = [
  {
    title: 'One node reaches a majority',
    text: 'From 2 s to 9 s only n3 reaches a majority, and it has missed a write. Multi-Paxos elects n3, which fetches that write. Raft has no leader until the links return.',
    query: queryOf(5, {
      0: 'campaign-n1',
      1000: 'cut-n1-n3 write-n1',
      2000: 'crash-n1 cut-n2-n4 cut-n2-n5 cut-n4-n5',
      8000: 'write-n3',
      9000: 'heal-n2-n4 heal-n2-n5 heal-n4-n5',
    }),
  },
  {
    title: 'Leader crashes',
    text: 'n1 crashes after 2 s, and both engines elect another leader. A client then tries n2 and n3, and the leader among them confirms the write.',
    query: queryOf(3, {
      0: 'campaign-n1',
      1000: 'write-n1',
      2000: 'crash-n1',
      5000: 'write-n2 write-n3',
      6000: 'restart-n1',
    }),
  },
  {
    title: 'Leader is cut off',
    text: 'n1 loses both links after 2 s. With either engine it cannot confirm its next write and steps down, and its return causes no election.',
    query: queryOf(3, {
      0: 'campaign-n1',
      1000: 'write-n1',
      2000: 'cut-n1-n2 cut-n1-n3',
      2200: 'write-n1',
      5000: 'write-n2 write-n3',
      6000: 'heal-n1-n2 heal-n1-n3',
    }),
  },
];
