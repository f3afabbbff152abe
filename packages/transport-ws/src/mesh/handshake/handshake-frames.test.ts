import { ByteWriter, DecodeError } from '@synod/core';
import { sealFrame } from '@synod/integrity';
import { describe, expect, it } from 'vitest';
import { printable } from '../../calls/printable.js';
import {
  type Hello,
  openHandshakeFrame,
  sealHello,
  sealProof,
  sealRefusal,
  sealWelcome,
} from './handshake-frames.js';

const hello: Hello = {
  versions: { least: 1, greatest: 3 },
  cluster: 'örders',
  id: 'n1',
  wantedId: 'n2',
  incarnation: '0123456789abcdef0123456789abcdef',
  nonce: Uint8Array.from({ length: 32 }, (_, position) => position),
};

const settings = { heartbeatMs: 1, frameBytesMax: 2, callsOpenMax: 3, callBytesMax: 4 };

describe('handshake frames', () => {
  it('are decoded to their original values', () => {
    expect(openHandshakeFrame(sealHello(hello))).toEqual({ type: 'hello', hello });
    expect(openHandshakeFrame(sealWelcome(settings))).toEqual({ type: 'welcome', settings });
    const refusal = { code: 'WRONG_NODE', reason: 'another node' } as const;
    expect(openHandshakeFrame(sealRefusal(refusal))).toEqual({ type: 'refuse', refusal });
  });

  it('have an encoding that must never change', () => {
    const expected = Buffer.concat([
      Buffer.from([1, 1, 3, 7]),
      Buffer.from('örders'),
      Buffer.from([2]),
      Buffer.from('n1'),
      Buffer.from([2]),
      Buffer.from('n2'),
      Buffer.from([32]),
      Buffer.from(hello.incarnation),
      Buffer.from([32]),
      Buffer.from(hello.nonce),
      Buffer.from([0, 0]),
    ]);
    expect(Buffer.from(sealHello(hello)).subarray(16).toString('hex')).toBe(expected.toString('hex'));
    expect(Buffer.from(sealWelcome(settings)).subarray(16).toString('hex')).toBe('0201020304');
  });

  it('contain only nonces and proofs of the required length', () => {
    const wrong = { ...hello, nonce: new Uint8Array(31) };
    expect(() => openHandshakeFrame(sealHello(wrong))).toThrow(
      'the nonce of the hello has 31 bytes: it must have 32',
    );
    expect(() => openHandshakeFrame(sealProof(new Uint8Array(33)))).toThrow('33 bytes long: it must be 32');
  });

  it('may contain additional fields of later versions', () => {
    const longer = Buffer.concat([sealHello(hello).subarray(16), Buffer.from('more')]);
    expect(openHandshakeFrame(sealFrame(longer))).toEqual({ type: 'hello', hello });
    const refusal = new ByteWriter();
    refusal.u8(3);
    refusal.string('NOT_ON_SUNDAYS');
    refusal.string('come tomorrow');
    const coming = openHandshakeFrame(sealFrame(refusal.take()));
    expect(coming).toEqual({
      type: 'refuse',
      refusal: { code: 'MALFORMED', reason: 'NOT_ON_SUNDAYS: come tomorrow' },
    });
  });

  it('fit into 1 KiB, even with the longest ids, cluster id and reason', () => {
    const longest = { ...hello, cluster: 'c'.repeat(128), id: 'i'.repeat(64), wantedId: 'w'.repeat(64) };
    expect(openHandshakeFrame(sealHello(longest))).toEqual({ type: 'hello', hello: longest });
    const frame = sealRefusal({ code: 'VERSION_MISMATCH', reason: '語'.repeat(10_000) });
    expect(openHandshakeFrame(frame)).toMatchObject({ refusal: { reason: `${'語'.repeat(249)}…` } });
  });

  it('are rejected if an id, an incarnation or the version range is malformed', () => {
    for (const wrong of [
      { id: '' },
      { id: 'no spaces' },
      { wantedId: 'x'.repeat(65) },
      { incarnation: 'UPPER' },
      { versions: { least: 2, greatest: 1 } },
    ]) {
      expect(() => openHandshakeFrame(sealHello({ ...hello, ...wrong }))).toThrow(DecodeError);
    }
  });

  it('keep the joiners of emoji and of Persian words', () => {
    const refusal = { code: 'WRONG_NODE', reason: '👨‍👩‍👧‍👦 می\u200cروم' } as const;
    expect(openHandshakeFrame(sealRefusal(refusal))).toMatchObject({ refusal });
  });

  it('contain no control characters after decoding', () => {
    const escapeCharacter = String.fromCharCode(27);
    expect(printable(`a\nb\r${escapeCharacter}[31mc\u202e`)).toBe('a b  [31mc ');
    const refused = openHandshakeFrame(sealRefusal({ code: 'WRONG_NODE', reason: 'x\ny' }));
    expect(refused).toMatchObject({ refusal: { reason: 'x y' } });
  });
});
