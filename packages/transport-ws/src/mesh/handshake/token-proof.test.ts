import { expect, it } from 'vitest';
import { parseTokens, TokenProof } from './token-proof.js';

it("a listener's proof is valid for only one hello of the dialer, so it cannot be replayed", () => {
  const proofs = new TokenProof(parseTokens('a token of sufficient length'));
  const listenerHello = Uint8Array.of(0);
  const recorded = proofs.prove('listener', Uint8Array.of(1), listenerHello);
  expect(proofs.verify('listener', Uint8Array.of(1), listenerHello, recorded)).toBe(true);
  expect(proofs.verify('listener', Uint8Array.of(2), listenerHello, recorded)).toBe(false);
});

it('a proof is invalid if it is truncated, or if bytes move from one hello to the other', () => {
  const proofs = new TokenProof(parseTokens('a token of sufficient length'));
  const hellos = [Uint8Array.of(1, 2), Uint8Array.of(3)] as const;
  const proof = proofs.prove('dialer', ...hellos);
  expect(proofs.verify('dialer', ...hellos, proof.subarray(0, 1))).toBe(false);
  expect(proofs.verify('dialer', Uint8Array.of(1), Uint8Array.of(2, 3), proof)).toBe(false);
});
