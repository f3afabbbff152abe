import { text } from 'node:stream/consumers';
import { DeliveryStream } from '@synod/integrity/stream';

// This link loses a fifth of the datagrams, and reorders the others.
function carry(datagram, to) {
  if (Math.random() >= 0.2) setTimeout(() => to.receive(datagram), 10 * Math.random());
}
const left = new DeliveryStream({ send: (datagram) => carry(datagram, right) });
const right = new DeliveryStream({ send: (datagram) => carry(datagram, left) });

const sent = Array.from({ length: 50_000 }, (_, number) => `line ${number}\n`).join('');
left.end(sent);
console.log(`intact: ${(await text(right)) === sent}`);
console.log(`some were sent again: ${left.status().sender.retransmitted > 0}`);
