/** The parts (tabs) of the playground and their URL fragments. The dashboard and the website use the same ones. */

/** The title of each part, by the URL fragment that opens it. */
export const partTitles = {
  consensus: 'Consensus',
  checksums: 'Checksums',
  'ack-retry': 'Ack-retry',
  'load-balancing': 'Load balancing',
} as const;

/** The name of a part. */
export type Part = keyof typeof partTitles;

/** Returns the part that a URL fragment such as `#consensus?seed=2` names, if it names one. */
export function partOf(fragment: string): Part | undefined {
  const [name = ''] = fragment.slice(1).split('?');
  return Object.hasOwn(partTitles, name) ? (name as Part) : undefined;
}
