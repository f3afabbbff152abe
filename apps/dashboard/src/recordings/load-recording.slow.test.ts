import { describe, expect, it } from 'vitest';
import { sampleRecording } from '../../test/sample-recording.js';
import { stateAt } from '../viewer/trace.js';
import { loadRecording, type Recording } from './load-recording.js';

function load(...args: Parameters<typeof loadRecording>): Recording {
  const work = loadRecording(...args);
  for (let next = work.next(); ; next = work.next()) if (next.done) return next.value;
}

describe.each(['raft', 'paxos'] as const)('a recording of %s', (engine) => {
  it.each([0, 5_000_000, -5_000_000])('pairs every message when a clock is %i µs behind', (clockBehindUs) => {
    const { trace, differences, warnings, compared } = load(sampleRecording(engine, { clockBehindUs }));
    expect(differences.map(({ text }) => text)).toEqual([]);
    expect(Math.min(compared.entries, compared.hashes)).toBeGreaterThanOrEqual(20);
    expect(warnings.join()).toMatch(clockBehindUs === 0 ? /^$/ : /shifted by 5.00 s/);
    expect(trace.flights.length).toBeGreaterThan(40);
    for (const { sent, received } of trace.flights) {
      expect(received?.position).toBeGreaterThan(sent?.position ?? Infinity);
      expect((received?.atUs ?? 0) - (sent?.atUs ?? 0)).toBeLessThan(10_000);
    }
  });

  it('sends a vote at the step that completes its save, and links it to the decision', () => {
    const vote = load(sampleRecording(engine)).start.received[0]?.sent;
    expect(vote?.inputs).toEqual(['saved']);
    expect(vote?.cause?.events.map(({ type }) => type)).toContain('voteAnswered');
    expect(vote?.recordedStep).toBe((vote?.cause?.recordedStep ?? 0) + 2);
  });

  it('starts at the step that applies the first entry with another state hash', () => {
    const { trace, start, differences } = load(sampleRecording(engine, { wrongHashFromIndex: 6 }));
    expect(differences).toMatchObject([{ text: 'n1 and n2 have different state hashes at index 6.' }]);
    expect([-1, 0].map((offset) => stateAt(trace, 'n2', start.position + offset)?.appliedIndex)).toEqual([
      5, 6,
    ]);
  });

  it('finds different committed entries, even if the files are from two clusters', () => {
    const { differences, start } = load([
      ...sampleRecording(engine).slice(0, 2),
      ...sampleRecording(engine, { value: 'w' }).slice(2),
    ]);
    const index = engine === 'raft' ? 2 : 1;
    expect(differences[0]?.text).toBe(`n1 and n3 have different committed entries at index ${index}.`);
    expect([start.node, start.state.commitIndex]).toEqual(['n3', index]);
  });

  it('starts at the step in which this build differs', () => {
    const { differences, start } = load(sampleRecording(engine, { otherBuildAtWrite: 4 }));
    expect(differences[0]?.text).toContain(`recording of n2 at its step ${start.recordedStep}:`);
    expect(start.saved.map(({ data }) => Buffer.from(data).toString())).toEqual(['v4']);
  });

  it('is checked completely and shown in parts if it is long', () => {
    const files = sampleRecording(engine, { wrongHashFromIndex: 3 });
    const stepsMax = 45;
    let part = load(files, { stepsMax });
    expect(part.differences.map(({ shown }) => shown)).toEqual([undefined]);
    expect(load(files, { stepsMax, untilUs: part.differences[0]?.atUs }).start.recordedStep).toBe(
      load(files).start.recordedStep,
    );
    const idsOf = ({ trace }: Recording) =>
      trace.steps.map(({ node, recordedStep }) => `${node} ${recordedStep}`);
    const seen = idsOf(part);
    while (part.earlierUs !== undefined) {
      part = load(files, { stepsMax, untilUs: part.earlierUs });
      expect(part.trace.steps.length).toBeLessThanOrEqual(stepsMax);
      seen.push(...idsOf(part));
    }
    expect(new Set(seen)).toEqual(new Set(idsOf(load(files))));
  });
});

it('warns of truncated files', () => {
  const files = sampleRecording('raft').map(({ name, bytes }) => ({
    name,
    bytes: Buffer.concat([bytes, bytes.subarray(0, 30)]),
  }));
  expect(load(files).warnings).toEqual(files.map(({ name }) => `The end of ${name} is missing.`));
});

it('names files that are not recordings, and shows only one of several clusters', () => {
  const other = { name: 'notes.txt', bytes: Buffer.from('This is not a recording.') };
  expect(() => load([other])).toThrow('notes.txt is damaged or is not a recording');
  expect(() => load([{ name: 'empty', bytes: new Uint8Array() }])).toThrow('empty or incomplete');
  expect(load([other, ...sampleRecording('raft')]).warnings).toEqual([expect.stringContaining('notes.txt')]);
  expect(load([...sampleRecording('raft').slice(1), ...sampleRecording('paxos').slice(0, 1)])).toMatchObject({
    differences: [],
    warnings: [expect.stringContaining('several clusters')],
  });
});

it('shows the members of synod etcd under the names that they have recorded', () => {
  const { trace } = load(sampleRecording('raft', { note: 'MEMBER_NAMES east=8e9e05c52164694d' }));
  expect(trace.named('8e9e05c52164694d and 91bc3c398fb3c146')).toBe('east and 91bc3c398fb3c146');
});
