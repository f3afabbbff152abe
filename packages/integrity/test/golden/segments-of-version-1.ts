/**
 * All segment types of the first release with their encoded bytes. Never change this file after the release; add a new
 * file for a new format.
 */
import type { Segment } from '../../src/index.js';

const common = { epoch: 300, connection: 0x1_2345 } as const;
const answer = { ...common, receiverEpoch: 7, next: 0xffff_fffe } as const;

/** Segments and their bytes in hexadecimal. */
export const segmentsOfVersion1: readonly (readonly [Segment, string])[] = [
  [
    {
      type: 'open',
      ...common,
      receiverEpoch: 0,
      first: 0xffff_fff0,
      transmission: 0x0102_0304,
    },
    'a70100000f000000e3d459d3dd996ade01ac02c5c60400f0ffffff04030201',
  ],
  [
    {
      type: 'accept',
      ...answer,
      windowBlocks: 1024,
      windowBytes: 16_777_216,
      acknowledgeDelayMs: 25,
      selective: true,
      ranges: [],
      acknowledgeEvery: 8,
    },
    'a701000015000000b9251e730861cee402ac02c5c60407feffffff80088080800808190100',
  ],
  [
    {
      type: 'data',
      ...common,
      sequence: 0xffff_ffff,
      transmission: 9,
      isUrgent: false,
      block: Uint8Array.of(1, 2, 255),
    },
    'a701000012000000739d1e6ae6fb7dcf03ac02c5c604ffffffff09000000000102ff',
  ],
  [
    { type: 'data', ...common, sequence: 0, transmission: 10, isUrgent: true, block: new Uint8Array(0) },
    'a70100000f000000e3d459d3d33aced903ac02c5c604000000000a00000001',
  ],
  [
    {
      type: 'acknowledgement',
      ...answer,
      transmission: 8,
      ranges: [1, 200, 3, 1],
      delayMicroseconds: 1500,
      hasEnded: true,
    },
    'a70100001800000014dd3d237695c35b04ac02c5c60407feffffff08000000dc0b010201c8010301',
  ],
  [
    { type: 'reset', ...common, receiverEpoch: 7, reason: 'unknownSession', known: 0 },
    'a70100000900000091c61c171898f20a05ac02c5c604070100',
  ],
  [
    { type: 'reset', ...common, receiverEpoch: 7, reason: 'superseded', known: 5 },
    'a70100000900000091c61c179d24e40b05ac02c5c604070205',
  ],
  [
    { type: 'reset', ...common, receiverEpoch: 7, reason: 'reopen', known: 0x2_0001 },
    'a70100000b00000010e57ba84975c76405ac02c5c6040703818008',
  ],
  [{ type: 'end', ...common, sequence: 0xffff_fffe }, 'a70100000a000000a84f3e75890f73ba06ac02c5c604feffffff'],
];
