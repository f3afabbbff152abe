import { describe, expect, it } from 'vitest';
import { linksOf, selectMessages } from './message-filter.js';

function select(words: readonly string[], sent: readonly string[], held = ''): string[] {
  const messages = sent.map((message) => {
    const [from = '', to = '', text = ''] = message.split(' ');
    return { from, to, text };
  });
  return selectMessages(words, messages, linksOf(held), ({ text }) => text).map(({ text }) => text);
}

describe('messages in flight', () => {
  it('links have one direction, both, or a wildcard', () => {
    expect(linksOf('n1->n2')).toEqual([{ from: 'n1', to: 'n2' }]);
    expect(linksOf('n1--n2')).toHaveLength(2);
    expect(linksOf('*->n2')).toEqual([{ from: '*', to: 'n2' }]);
    expect(linksOf('vote')).toEqual([]);
  });

  it('messages are selected by link, name, age and count', () => {
    const messages = ['n1 n2 append', 'n1 n3 vote', 'n1 n2 vote', 'n2 n1 vote'];
    expect(select(['n1->*', 'vote'], messages)).toEqual(['vote', 'vote']);
    expect(select(['1', 'n1->n2'], messages)).toEqual(['append']);
    expect(select(['last', 'n1->n2'], messages)).toEqual(['vote']);
    expect(() => select(['n3->n1'], messages)).toThrow(/no such message/);
  });

  it('held messages are not delivered with the others, unless their link is named', () => {
    const messages = ['n1 n2 a', 'n1 n3 b'];
    expect(select([], messages, 'n1->n2')).toEqual(['b']);
    expect(select(['n1->n2'], messages, 'n1->n2')).toEqual(['a']);
  });
});
