/** Compares the binary codec of `@synod/core` with protobuf.js. */
import { ByteReader, ByteWriter } from '@synod/core';
import { type Comparison, repeating } from './comparison.js';

interface Protobuf {
  readonly Writer: {
    create(): Record<'uint32' | 'string' | 'bytes', (value: unknown) => void> & { finish(): Uint8Array };
  };
  readonly Reader: { create(bytes: Uint8Array): Record<'uint32' | 'string' | 'bytes', () => unknown> };
}

/** The codec benchmark. It uses the `Writer` and `Reader` of protobuf.js directly, without a schema. */
export const core: Comparison = {
  peers: ['protobufjs@8.8.1'],
  imports: [
    ['@synod/core', 'ByteWriter, ByteReader'],
    ['protobufjs/minimal', 'Writer, Reader'],
  ],
  jobs(loadPeer) {
    const { Writer, Reader }: Protobuf = loadPeer('protobufjs/minimal');
    const data = new Uint8Array(64);
    const reused = new ByteWriter();
    const ours = (writer: ByteWriter) => {
      writer.varint(1_000_000);
      writer.string('node-1');
      writer.bytes(data);
      const reader = new ByteReader(writer.view());
      return [reader.varint(), reader.string(), reader.bytes()];
    };
    const theirs = () => {
      const writer = Writer.create();
      writer.uint32(1_000_000);
      writer.string('node-1');
      writer.bytes(data);
      const reader = Reader.create(writer.finish());
      return [reader.uint32(), reader.string(), reader.bytes()];
    };
    return {
      'write and read a number, a name and 64 bytes': {
        '@synod/core': repeating(() => ours(new ByteWriter())),
        '@synod/core, with one writer for all records': repeating(() => {
          reused.clear();
          return ours(reused);
        }),
        protobufjs: repeating(theirs),
      },
    };
  },
};
