// Checks what the playground's page says about a damaged frame and about balancing strategies.
import { expect, it } from 'vitest';
import { compareStrategies } from '../playground/balancing.js';
import { sendText } from '../playground/damaged-frame.js';

const story = (damagedAt?: number) =>
  sendText('hello', damagedAt)
    .steps.map(({ text }) => /discards|again|delivers “.*”/.exec(text)?.[0])
    .filter(Boolean);

it('a frame is sent again whichever byte is damaged, and only then', () => {
  expect(story()).toEqual(['delivers “hello”']);
  for (const at of sendText('hello').frame.keys())
    expect(story(at)).toEqual(['discards', 'again', 'delivers “hello”']);
});

it('round robin overloads a slow server, and the other strategies do not', () => {
  const [plain, ...others] = compareStrategies([
    { id: 'A', weight: 3, serviceMs: 25 },
    { id: 'B', weight: 3, serviceMs: 25 },
    { id: 'C', weight: 2, serviceMs: 40 },
  ]);
  expect(plain?.slowestMs).toBeGreaterThan(400);
  for (const { slowestMs } of others) expect(slowestMs).toBeLessThan(100);
});
