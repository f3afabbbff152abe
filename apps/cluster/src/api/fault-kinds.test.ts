import { expect, it } from 'vitest';
import { parseFault } from './fault-kinds.js';

it('gives a link the same id in both directions, unless the fault has a direction', () => {
  expect(parseFault({ type: 'delay', nodes: ['n2', 'n1'], amount: 5 }).id).toBe('delay-n1-n2');
  expect(parseFault({ type: 'cut-one-way', nodes: ['n2', 'n1'] }).id).toBe('cut-one-way-n2-n1');
});

it.each([
  [null, 'must be one of pause'],
  [{ type: 'constructor', nodes: ['n1'] }, 'must be one of pause'],
  [{ type: 'pause', nodes: 'n1' }, 'the id of one node'],
  [{ type: 'pause', nodes: ['n1', 2] }, 'the id of one node'],
  [{ type: 'pause', nodes: ['n1'], amount: 5 }, 'has no amount'],
  [{ type: 'partition', nodes: [] }, 'one or more'],
  [{ type: 'cut', nodes: ['n1', 'n1'] }, '2 different nodes'],
  [{ type: 'loss', nodes: ['n1', 'n2'], amount: 100 }, 'from 1 to 99'],
  [{ type: 'slow-disk', nodes: ['n1'] }, 'from 1 to 10000'],
  [{ type: 'slow-worker', amount: 5 }, 'the id of one worker'],
  [{ type: 'drop-results', nodes: ['w1'], amount: 5 }, 'omit the nodes'],
  [{ type: 'corrupt-results', amount: 101 }, 'from 1 to 100'],
])('refuses %j', (document, message) => {
  expect(() => parseFault(document)).toThrow(message);
});
