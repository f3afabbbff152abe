// Checks what the page says about each fault script, with both engines.
import type { EngineKind } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { summarize } from './comparison.js';
import { faultScripts } from './fault-scripts.js';
import { formatLink, openLink } from './scene.js';

function run(engine: EngineKind, title: string) {
  const query = faultScripts.find((script) => script.title === title)?.query;
  const scene = openLink(`?engine=${engine}&${query}`);
  // The page recognizes the chosen script by its link.
  expect(formatLink(scene)).toContain(`&${query}&`);
  const summary = summarize(scene);
  const leadersAt = (ms: number) =>
    [...summary.periods]
      .filter(([, all]) =>
        all.some(({ role, fromMs, toMs }) => role === 'leader' && fromMs <= ms && ms < toMs),
      )
      .map(([node]) => node)
      .join();
  const confirmed = summary.confirmations.map(({ node, notes }) => `${node} ${/v\d/.exec(notes.join())}`);
  return { leadersAt, confirmed, ...summary };
}

describe.each(['raft', 'paxos'] as const)('%s', (engine) => {
  it('elects another leader after a crash, which confirms the write', () => {
    const { leadersAt, confirmed, leadersElected, leaderlessMs, endMs } = run(engine, 'Leader crashes');
    expect([leadersAt(1999), leadersAt(2000)]).toEqual(['n1', '']);
    expect(confirmed).toEqual(['n1 v1', expect.stringContaining(`${leadersAt(5000)} v`)]);
    expect(leadersElected).toBe(2);
    expect(leaderlessMs).toBe(
      Array.from({ length: endMs }, (_, ms) => ms).filter((ms) => !leadersAt(ms)).length,
    );
  });

  it('confirms nothing on a leader that is cut off, and keeps the new leader when it returns', () => {
    const { leadersAt, confirmed, leadersElected, endMs } = run(engine, 'Leader is cut off');
    expect(confirmed).toEqual(['n1 v1', expect.stringMatching(/n2 v3|n3 v4/)]);
    expect(leadersAt(5999)).toMatch(/^n[23]$/);
    expect(leadersAt(endMs - 1)).toBe(leadersAt(5999));
    expect(leadersElected).toBe(2);
  });
});

it('if only a node with an old log reaches a majority, Multi-Paxos has a leader and Raft has none', () => {
  const paxos = run('paxos', 'One node reaches a majority');
  expect(paxos.leadersAt(8000)).toBe('n3');
  expect(paxos.confirmed).toEqual(['n1 v1', 'n3 v2']);
  const raft = run('raft', 'One node reaches a majority');
  expect(raft.leaderlessMs).toBeGreaterThan(7000);
  expect(raft.confirmed).toEqual(['n1 v1']);
  expect(raft.leadersAt(raft.endMs - 1)).not.toBe('');
});
