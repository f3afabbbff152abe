import { SynodError } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { bytesOf, openTransfer, stored } from './snapshot-line.js';

describe('a received snapshot whose commit fails because the disk is full', () => {
  it('is refused, so that its sender offers it again immediately', async () => {
    const { offer, to, ended, durable, events, tick } = await openTransfer(bytesOf(250));
    const begin = to.storage.beginSnapshot.bind(to.storage);
    let failures = 1;
    to.storage.beginSnapshot = async (meta) => {
      const writer = await begin(meta);
      const commit = async () => {
        if (failures-- > 0) throw new SynodError({ code: 'SNAPSHOT_FAILED', message: 'no space' });
        await writer.commit();
      };
      return { write: (bytes) => writer.write(bytes), commit, abort: () => writer.abort() };
    };
    offer(10);
    await tick(3);
    expect(ended).toEqual([false]);
    expect(durable).toEqual([]);
    expect(events).toContain('snapshotSendEnded the peer refused it');
    ended.length = 0;
    offer(10);
    await tick(3);
    expect(ended).toEqual([true]);
    expect(await stored(to.storage)).toEqual(bytesOf(250));
  });
});
