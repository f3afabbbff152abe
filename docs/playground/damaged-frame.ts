/** The playground's link between a real sender and receiver, on which one bit of a frame is flipped. */
import { decodeUtf8, encodeUtf8 } from '@synod/core';
import { DeliveryReceiver, DeliverySender, segmentBytes } from '@synod/integrity';

/** Sends a text, and flips the lowest bit of the byte `damagedAt` of its first frame. Returns that frame and what happened. */
export function sendText(text: string, damagedAt?: number) {
  const sender = new DeliverySender({ epoch: 1, seed: 'playground' });
  const receiver = new DeliveryReceiver({ epoch: 1 });
  const steps: { nowMs: number; text: string }[] = [];
  let frame: Uint8Array | undefined;
  sender.step({ type: 'connect', nowMs: 0 });
  sender.step({ type: 'offer', nowMs: 0, blocks: [encodeUtf8(text)] });
  for (let nowMs = 0; sender.status().acknowledged === 0; nowMs += 10) {
    const note = (text: string) => steps.push({ nowMs, text });
    for (const end of [sender, receiver]) end.step({ type: 'tick', nowMs });
    for (const segment of sender.takeEffects()?.send ?? []) {
      let bytes = segmentBytes(segment);
      if (segment.type === 'data' && frame !== undefined)
        note('No acknowledgement has arrived, so the sender sends the text again.');
      if (segment.type === 'data' && frame === undefined) {
        note('The sender sends the text in a frame, and keeps a copy.');
        frame = bytes = bytes.map((byte, at) => (at === damagedAt ? byte ^ 1 : byte));
      }
      const before = receiver.status();
      receiver.step({ type: 'receive', nowMs, bytes });
      const { corrupt, delivered } = receiver.status();
      if (corrupt > before.corrupt) note('A checksum does not match, so the receiver discards the frame.');
      else if (segment.type === 'data' && delivered === before.delivered)
        note('The frame now has the type of a message to a sender, so the receiver discards it.');
    }
    const { deliver = [], send = [] } = receiver.takeEffects() ?? {};
    for (const block of deliver) note(`The checksums match: the receiver delivers “${decodeUtf8(block)}”.`);
    for (const segment of send) sender.step({ type: 'receive', nowMs, bytes: segmentBytes(segment) });
    if (sender.status().acknowledged > 0)
      note('The acknowledgement arrives, and the sender deletes its copy.');
  }
  return { frame: [...(frame ?? [])], steps };
}
