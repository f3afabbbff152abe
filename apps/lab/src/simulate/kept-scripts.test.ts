// Regression tests: scripts that once violated an invariant. A script may lose its effect when the code changes, so
// each fixed bug also has a test of its own next to the engine.
import * as fs from 'node:fs';
import { parseScript, type RunReport, runScript, type Script } from '@synod/testing/simulation';
import { describe, expect, it } from 'vitest';
import { paxosSubject, raftSubject } from './engine-subjects.js';

const engines: Readonly<Record<string, (script: Script) => RunReport>> = {
  raft: (script) => runScript(script, raftSubject()),
  paxos: (script) => runScript(script, paxosSubject()),
};

describe.each(Object.entries(engines))('scripts that once violated an invariant of %s', (engine, run) => {
  const folder = new URL(`../../kept-scripts/${engine}/`, import.meta.url);

  it.each(fs.readdirSync(folder))('%s', (file) => {
    const script = parseScript(fs.readFileSync(new URL(file, folder), 'utf8'));
    expect(run(script).finding).toBeUndefined();
  });
});
