/** Checked by the compiler: `Blob`, `fetch` and WebCrypto accept only views of an `ArrayBuffer`. */
import type { ByteReader, ByteWriter, Entry, encodeUtf8, SnapshotReader } from '@synod/core';
import type { OpenedFrame, ReceiverEffects, sealFrame } from '@synod/integrity';
import type { SingleDecreeStatus } from '@synod/paxos';
import { expectTypeOf, it } from 'vitest';

it('returned bytes have a type that the web platform accepts', () => {
  expectTypeOf<
    | ReturnType<typeof encodeUtf8 | typeof sealFrame>
    | ReturnType<ByteWriter['take' | 'copy' | 'view'] | ByteReader['bytes' | 'raw']>
    | Awaited<ReturnType<SnapshotReader['read']>>
    | Entry['data']
    | Extract<OpenedFrame, { type: 'whole' }>['payload']
    | ReceiverEffects['deliver'][number]
    | NonNullable<SingleDecreeStatus['decided']>
  >().toEqualTypeOf<Uint8Array<ArrayBuffer>>();
});
