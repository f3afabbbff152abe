import { expect, it } from 'vitest';
import { SilentServers } from './silent-servers.js';

it('counts abandoned requests as failures soon while other servers answer, and later if none gets a request', () => {
  const firstFailure = (othersAnswer: boolean) => {
    const servers = new SilentServers();
    return Array.from({ length: 10 }, () => {
      if (othersAnswer) servers.answered('other', 1);
      return servers.abandoned('hung', 250);
    }).indexOf(true);
  };
  expect([firstFailure(true), firstFailure(false)]).toEqual([2, 5]);
});
