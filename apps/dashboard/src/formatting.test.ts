import { describe, expect, it } from 'vitest';
import {
  formatAmount,
  formatCount,
  formatDuration,
  formatLatency,
  formatRate,
  formatTerm,
  formatTimeOfDay,
} from './formatting.js';

describe('formatting', () => {
  it('separates thousands', () => {
    expect([0, 999, 1000, 12345, 1234567].map(formatCount)).toEqual([
      '0',
      '999',
      '1,000',
      '12,345',
      '1,234,567',
    ]);
    expect([formatAmount(1, 'entry', 'entries'), formatAmount(2000, 'entry', 'entries')]).toEqual([
      '1 entry',
      '2,000 entries',
    ]);
  });

  it('shows latencies with three significant digits in ms or s', () => {
    expect([0.8412, 9.994, 12.345, 99.94, 312.4, 1249].map(formatLatency)).toEqual([
      '0.84 ms',
      '9.99 ms',
      '12.3 ms',
      '99.9 ms',
      '312 ms',
      '1.25 s',
    ]);
  });

  it('rounds latencies to three digits at unit boundaries', () => {
    expect([9.996, 99.96, 999.6].map(formatLatency)).toEqual(['10.0 ms', '100 ms', '1.00 s']);
  });

  it('shows durations in their two greatest units', () => {
    const second = 1000;
    const hour = 3600 * second;
    expect([0, 42_900, 185 * second, 2 * hour + 7 * 60 * second, 97 * hour, -5].map(formatDuration)).toEqual([
      '0 s',
      '42 s',
      '3 min 5 s',
      '2 h 7 min',
      '4 d 1 h',
      '0 s',
    ]);
  });

  it('shows rates below 10 with one decimal', () => {
    expect([0, 0.5, 9.94, 9.96, 1234.4].map(formatRate)).toEqual(['0', '0.5', '9.9', '10', '1,234']);
  });

  it('shows the time of day with two digits per part', () => {
    expect(formatTimeOfDay(new Date(2026, 0, 2, 3, 4, 5).getTime())).toBe('03:04:05');
  });
});

describe('formatTerm', () => {
  it('shows the term of Raft, and round and proposer of a Paxos ballot', () => {
    expect(formatTerm('raft', 1234)).toBe('term 1,234');
    expect(formatTerm('paxos', 3 * 1024 + 1)).toBe('ballot 3.1');
  });

  it('shows an unknown term as ?', () => {
    expect(formatTerm('raft', undefined)).toBe('term ?');
    expect(formatTerm(undefined, 7)).toBe('term 7');
  });
});
