import {
  type ConsensusEngine,
  createMembership,
  type EngineMessage,
  type EngineStatus,
  logStart,
  type Role,
} from '@synod/core';
import { describe, expect, it } from 'vitest';
import { runScenario } from './run-scenario.js';
import type { ScenarioEngine } from './scenario-run.js';

/** An engine that becomes leader as soon as it campaigns, even if there is another leader, and sends no messages. */
class Usurper implements ConsensusEngine<EngineMessage> {
  readonly kind = 'raft';
  readonly id: string;
  #role: Role = 'follower';

  constructor(id: string) {
    this.id = id;
  }

  step(input: { readonly type: string }): void {
    if (input.type === 'campaign') this.#role = 'leader';
  }

  takeEffects(): undefined {
    return undefined;
  }

  status(): EngineStatus {
    return {
      kind: 'raft',
      id: this.id,
      role: this.#role,
      term: 1,
      leader: undefined,
      commitIndex: 0,
      appliedIndex: 0,
      durableIndex: 0,
      firstIndex: 1,
      lastIndex: 0,
      snapshot: logStart,
      membership: createMembership(['n1', 'n2']),
      peers: [],
      pendingReads: 0,
      explanation: '',
    };
  }

  fingerprint(): string {
    return '';
  }
}

const usurpers: ScenarioEngine<EngineMessage> = {
  create: ({ id }) => new Usurper(id),
  codec: {
    encode: () => undefined,
    decode: (_reader, from, to) => ({ from, to }),
    withSnapshot: (message) => message,
    offeredSnapshot: () => undefined,
  },
  describeMessage: () => '',
  describeHardState: () => '',
  encodeHardState: () => new Uint8Array(),
};

function play(...directives: readonly string[]): string {
  return runScenario(['# A title', '# Paper: none', 'cluster n1 n2', ...directives, ''].join('\n'), usurpers);
}

describe('runScenario', () => {
  it('writes the results of each directive below it', () => {
    expect(play('n1 campaign', 'status n1', '  something that was expected once')).toBe(
      [
        '# A title',
        '# Paper: none',
        'cluster n1 n2',
        'n1 campaign',
        'status n1',
        '  n1 leader in term 1, leader unknown; log empty after 0; commit 0, applied 0',
        '',
      ].join('\n'),
    );
  });

  it('throws for a false claim, with its line and the actual value', () => {
    expect(play('claim n1 role=follower')).toContain('claim n1 role=follower\n');
    expect(() => play('n1 campaign', 'claim n1 role=follower')).toThrow(
      /line 5: .*role is leader, not follower/,
    );
  });

  it('throws if an engine violates safety, whatever the file contains', () => {
    expect(() => play('n1 campaign', 'n2 campaign')).toThrow(/n1 and n2 both lead term 1/);
  });

  it('throws for an invalid directive, with its line', () => {
    expect(() => play('n1 dance')).toThrow(/line 4: n1 dance: "dance" is not a directive for a node/);
    expect(() => play('n9 campaign')).toThrow(/n9 is not a node of this scenario/);
    expect(() => play('deliver')).toThrow(/there is no such message in flight/);
    expect(() => play('n1 crash', 'n1 campaign')).toThrow(/n1 is down/);
  });
});
