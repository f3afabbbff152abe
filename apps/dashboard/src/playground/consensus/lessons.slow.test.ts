// Checks every sentence of every lesson against the trace that the page shows.
import type { EngineKind } from '@synod/core';
import { invariant } from '@synod/core/toolkit';
import { describe, expect, it } from 'vitest';
import { describeEntry } from '../../viewer/describe-message.js';
import { describeStep } from '../../viewer/describe-step.js';
import { logAt, stateAt } from '../../viewer/trace.js';
import { openLink } from './scene.js';
import { runScript } from './simulation.js';

/** Returns a function that gives the state of all nodes at a sentence of a lesson, counted from 1. */
function open(id: string, engine: EngineKind) {
  const { trace, script, captions = [] } = openLink(`?lesson=${id}&engine=${engine}`);
  const sentences = (steps: typeof trace.steps) =>
    steps.flatMap((step) => describeStep(step, engine).map(({ text }) => `${step.node} ${text}`)).join('\n');
  expect(sentences(runScript(script).trace.steps)).toBe(sentences(trace.steps));
  expect(sentences(trace.steps)).not.toContain('is skipped');
  return (number: number) => {
    const step = captions[number - 1]?.step;
    invariant(step !== undefined, 'the lesson has this sentence');
    const nodes = [...trace.byNode.keys()];
    const states = nodes.map((node) => stateAt(trace, node, step.position));
    const logs = nodes.map((node) =>
      [...logAt(trace, node, step.position, 1, 9).values()]
        .map(({ entry }) => entry)
        .sort((a, b) => a.index - b.index),
    );
    return {
      step,
      leaders: nodes.filter((_, index) => states[index]?.role === 'leader').join(),
      terms: states.map((state) => state?.term ?? 0),
      commits: states.map((state) => state?.commitIndex),
      logs: logs.map((log) => log.map(({ term }) => term).join('')),
      values: logs.map((log) =>
        log
          .filter(({ kind }) => kind === 'command')
          .map(describeEntry)
          .join(),
      ),
      now: sentences([step]),
      history: sentences(trace.steps.slice(0, step.position + 1)),
    };
  };
}

it('figure 8: an entry on a majority stays uncommitted and is overwritten', () => {
  const at = open('figure-8', 'raft');
  expect(at(1).commits).toEqual([1, 1, 1, 1, 1]);
  expect(at(2)).toMatchObject({ leaders: 'n1', logs: ['12', '12', '1', '1', '1'] });
  expect(at(3)).toMatchObject({ leaders: 'n5', logs: ['12', '12', '1', '1', '13'] });
  expect(at(4)).toMatchObject({ leaders: 'n1', logs: ['124', '12', '1', '1', '13'] });
  expect(at(5)).toMatchObject({ leaders: 'n1', logs: ['124', '124', '12', '1', '13'] });
  expect(at(6)).toMatchObject({ leaders: 'n5', logs: ['124', '124', '12', '1', '135'] });
  expect(at(5).commits).toEqual([1, 1, 1, 1, 1]);
  expect(at(6).history).not.toMatch(/commits up to index [23]/);
  expect(at(7)).toMatchObject({ logs: Array(5).fill('135'), commits: Array(5).fill(3) });
});

it('duelling proposers: each preempts the other, and then one value is chosen', () => {
  const at = open('duelling-proposers', 'paxos');
  expect(at(2)).toMatchObject({ leaders: 'n1', values: ['v1', '', ''] });
  expect(at(3)).toMatchObject({ leaders: 'n1,n3', values: ['v1', '', 'v2'] });
  expect(at(4).step.received[0]?.message).toMatchObject({ type: 'nack', from: 'n2', to: 'n1' });
  expect(at(5).step.received[0]?.message).toMatchObject({ type: 'nack', from: 'n2', to: 'n3' });
  expect(at(5).commits).toEqual([0, 0, 0]);
  expect(at(6).history).toContain('n3 confirms the write of v2');
  expect(at(7).now).toBe('n2 would not promise a new ballot to n1: there was a recent message from n3');
  expect(at(7).values).toEqual(['v1', 'v2', 'v2']);
  expect(at(8)).toMatchObject({ commits: [1, 1, 1], values: ['v2', 'v2', 'v2'] });
});

describe.each(['raft', 'paxos'] as const)('%s', (engine) => {
  it('election: the first candidate wins with one other vote', () => {
    const at = open('election', engine);
    expect(at(2)).toMatchObject({ leaders: '', terms: at(1).terms });
    expect(at(3).terms[0]).toBeGreaterThan(Math.max(...at(2).terms));
    expect(at(4).leaders).toBe('');
    expect(at(4).terms.filter((term) => term === at(3).terms[0])).toHaveLength(2);
    expect(at(5).leaders).toBe('n1');
    expect(at(5).step.received).toHaveLength(1);
    expect(at(6)).toMatchObject({ leaders: 'n1', terms: Array(3).fill(at(3).terms[0]) });
  });

  it('write: the client gets its answer only when a majority has the value', () => {
    const at = open('write', engine);
    expect(at(1)).toMatchObject({ leaders: 'n1', values: ['', '', ''] });
    expect(at(2).values).toEqual(['v1', '', '']);
    expect(at(3).values.sort()).toEqual(['', 'v1', 'v1']);
    expect(at(3).history).not.toContain('confirms');
    expect(at(4).now).toContain('n1 confirms the write of v1');
    expect(at(5)).toMatchObject({ values: ['v1', 'v1', 'v1'], commits: Array(3).fill(at(4).commits[0]) });
  });

  it('partial partition: the leader stays, and writes commit', () => {
    const at = open('partial-partition', engine);
    expect(at(3).now).toMatch(/^n3 .*election timeout/);
    expect(at(4).now).toMatch(/^n2 (refuses|would not promise).*n3.*: .*n1/);
    expect(at(5).now).toContain('n1 confirms the write of v1');
    expect(at(5).values).toEqual(['v1', 'v1', '']);
    expect(at(6)).toMatchObject({ leaders: 'n1', terms: at(1).terms, values: ['v1', 'v1', 'v1'] });
  });

  it('stale read: the deposed leader never answers with its old value', () => {
    const at = open('stale-read', engine);
    expect(at(1).history).toContain('n1 confirms the write of v1');
    expect(at(3).now).toContain('n2 confirms the write of v2');
    expect(at(4)).toMatchObject({ leaders: 'n1,n2', values: ['v1', 'v1,v2', 'v1,v2'] });
    expect(at(5).step.sent.map(({ message }) => message.type)).toEqual(['heartbeat', 'heartbeat']);
    expect(at(6).now).toMatch(/n1 refuses a read.*n1 steps down/s);
    expect(at(7).history.match(/.*answers a read.*/g)).toEqual(['n1 answers a read with v2']);
  });
});
