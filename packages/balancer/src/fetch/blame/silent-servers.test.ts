import { expect, it } from 'vitest';
import { SilentServers } from './silent-servers.js';

it('counts abandoned requests as failures soon while other servers answer, and later if none gets a request', () => {
  const firstFailure = (othersAnswer: boolean) => {
    const servers = new SilentServers();
    return Array.from({ length: 10 }, () => {
      if (othersAnswer) servers.answered('other', 1, 0);
      return servers.abandoned({ id: 'hung', waitedMs: 250, nowMs: 0 });
    }).indexOf(true);
  };
  expect([firstFailure(true), firstFailure(false)]).toEqual([2, 5]);
});

it('counts the abandoned requests of one key once', () => {
  const servers = new SilentServers();
  const abandon = (key: string) => {
    servers.answered('other', 1, 0);
    return servers.abandoned({ id: 'slow', key, waitedMs: 250, nowMs: 0 });
  };
  expect([...'aaaaaaaababc'].map(abandon).indexOf(true)).toBe(11);
});
