import { encodeUtf8 } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { ContractChecker } from './contract-check.js';
import { DiskModel } from './disk-model.js';

const noEffects = {
  send: [],
  committed: [],
  reads: [],
  refused: [],
  snapshots: [],
  events: [],
};

function leads(checker: ContractChecker, id: string, term: number, commitIndex = 0): void {
  checker.stepped({ id, role: 'leader', term, commitIndex, appliedIndex: 0 });
}

function applies(checker: ContractChecker, id: string, text: string, term = 1): void {
  const entry = { index: 1, term, kind: 'command', data: encodeUtf8(text) } as const;
  const disk = new DiskModel();
  disk.entries.set(1, entry);
  checker.taken(id, disk, { ...noEffects, committed: [entry] });
}

describe('the checks of a stepped cluster', () => {
  it('fail for two leaders of one term, but not of different terms', () => {
    const checker = new ContractChecker();
    leads(checker, 'n1', 1);
    leads(checker, 'n1', 1);
    leads(checker, 'n2', 2);
    expect(() => leads(checker, 'n3', 2)).toThrow(/n2 and n3 both lead term 2/);
  });

  it('fail if two nodes apply different entries at one index', () => {
    const checker = new ContractChecker();
    applies(checker, 'n1', 'x');
    applies(checker, 'n2', 'x');
    expect(() => applies(checker, 'n3', 'y')).toThrow(/n3 applies 1@1 "y", but another node applied 1@1 "x"/);
    expect(() => applies(checker, 'n3', 'x', 2)).toThrow(/n3 applies 1@2 "x"/);
  });

  it('fail if a commit index decreases without a restart', () => {
    const checker = new ContractChecker();
    leads(checker, 'n1', 1, 5);
    checker.restarted('n1');
    leads(checker, 'n1', 2, 4);
    expect(() => leads(checker, 'n1', 2, 3)).toThrow(/never decrease/);
  });
});
