/** Selects messages in flight by the words of a directive such as `deliver n1->* vote 2`. */
import type { EngineMessage } from '@synod/core';
import { covers, type Link } from '../stepped/stepped-cluster.js';
import { ScenarioError } from './script.js';

/**
 * Returns the messages that the words after `deliver`, `drop` or `duplicate` select, oldest first. Each word is a link
 * (`n1->n2`), the beginning of a message's description (`vote`), a maximum number of messages, or `last`.
 *
 * @param held - Links that a `hold` directive has paused. Their messages are skipped if `words` contains no link.
 * @throws {@link ScenarioError} when no message matches.
 */
export function selectMessages<Message extends EngineMessage>(
  words: readonly string[],
  inFlight: readonly Message[],
  held: readonly Link[],
  describe: (message: Message) => string,
): readonly Message[] {
  const links = words.flatMap(linksOf);
  let name = '';
  let count = Number.POSITIVE_INFINITY;
  for (const word of words) {
    if (/^\d+$/.test(word)) count = Number(word);
    else if (word !== 'last' && linksOf(word).length === 0) name = word;
  }
  const matching = inFlight.filter(
    (message) =>
      (links.length > 0 ? covers(links, message) : !covers(held, message)) &&
      describe(message).startsWith(name),
  );
  if (matching.length === 0) throw new ScenarioError('there is no such message in flight');
  return words.includes('last') ? matching.slice(-1) : matching.slice(0, count);
}

/** Parses `n1->n2`, `n1->*`, or `n1--n2` for both directions. Returns no links when the word has another format. */
export function linksOf(word: string): readonly Link[] {
  const [, from, arrow, to] = /^([\w.*]+)(->|--)([\w.*]+)$/.exec(word) ?? [];
  if (from === undefined || to === undefined) return [];
  const link = { from, to };
  return arrow === '->' ? [link] : [link, { from: to, to: from }];
}
