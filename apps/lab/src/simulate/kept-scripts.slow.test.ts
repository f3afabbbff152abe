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

// A script is in the folder of the engine that it once broke, but runs on both.
const folder = new URL('../../kept-scripts/', import.meta.url);
const files = Object.keys(engines).flatMap((engine) =>
  fs.readdirSync(new URL(engine, folder)).map((file) => `${engine}/${file}`),
);

describe.each(Object.entries(engines))('scripts that once violated an invariant, on %s', (_, run) => {
  it.each(files)('%s', (file) => {
    const script = parseScript(fs.readFileSync(new URL(file, folder), 'utf8'));
    expect(run(script).finding).toBeUndefined();
  });
});
