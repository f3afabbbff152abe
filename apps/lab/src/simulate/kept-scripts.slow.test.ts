// Regression tests: scripts that once violated an invariant. A script may lose its effect when the code changes, so
// each fixed bug also has a test of its own next to the engine.
import * as fs from 'node:fs';
import { createMultiPaxosEngine, decodeHardState, encodeHardState } from '@synod/paxos';
import { parseScript, type RunReport, runScript, type Script } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { paxosSubject, raftSubject } from './engine-subjects.js';

const engines: Readonly<Record<string, (script: Script) => RunReport>> = {
  raft: (script) => runScript(script, raftSubject()),
  paxos: (script) => runScript(script, paxosSubject()),
};

// A script is in the folder of the engine that it once broke, but runs on both.
const folder = new URL('../../kept-scripts/', import.meta.url);
const files = Object.keys(engines).flatMap((engine) =>
  fs.readdirSync(new URL(engine, folder)).map((file) => `${engine}/${file}`),
);

describe.each(Object.entries(engines))('scripts that once violated an invariant, on %s', (_, run) => {
  it.each(files)('%s', (file) => {
    expect(run(readScript(file)).finding).toBeUndefined();
  });
});

it('finds an engine that needs the old voters after only its status has reported a change as complete', () => {
  const forgetsDecisions: typeof createMultiPaxosEngine = (options) => {
    const { recovered } = options;
    if (recovered?.hardState === undefined) return createMultiPaxosEngine(options);
    const hardState = encodeHardState({ ...decodeHardState(recovered.hardState), decided: 0 });
    return createMultiPaxosEngine({ ...options, recovered: { ...recovered, hardState } });
  };
  const script = readScript('paxos/next-leader-completes-the-change.json');
  const { finding } = runScript(script, paxosSubject({ createPaxos: forgetsDecisions }));
  expect(finding?.message).toContain('no leader was elected');
});

it('does not take a change as complete if the status omits isMembershipPending', () => {
  const omitsField: typeof createMultiPaxosEngine = (options) => {
    const engine = createMultiPaxosEngine(options);
    const fullStatus = engine.status.bind(engine);
    engine.status = () => {
      const { isMembershipPending: _, ...status } = fullStatus();
      return status;
    };
    return engine;
  };
  const script = readScript('paxos/new-voter-votes-beyond-a-gap.json');
  expect(runScript(script, paxosSubject({ createPaxos: omitsField })).finding).toBeUndefined();
});

function readScript(file: string): Script {
  return parseScript(fs.readFileSync(new URL(file, folder), 'utf8'));
}
