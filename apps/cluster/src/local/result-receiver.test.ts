import { createSocket } from 'node:dgram';
import { DeliveryStream } from '@synod/integrity/stream';
import { expect, it, onTestFinished } from 'vitest';
import { ResultReceiver } from './result-receiver.js';
import { ResultSender } from './result-sender.js';

async function listen() {
  const receiver = new ResultReceiver();
  const port = await receiver.listen();
  onTestFinished(() => receiver.close());
  const startWorker = () => {
    const sender = new ResultSender(port);
    onTestFinished(() => sender.close());
    return (count: number) => {
      for (let sent = 0; sent < count; sent++) {
        const status = sender.send();
        if (status !== undefined) receiver.report(status);
      }
    };
  };
  const eventually = () => expect.poll(() => receiver.document(), { timeout: 30_000 });
  return { receiver, port, startWorker, eventually };
}

it.each([
  ['drop-results', 'dropped'],
  ['corrupt-results', 'caught'],
] as const)(
  'delivers each result once after %s, and continues with a restarted worker',
  async (type, outcome) => {
    const { receiver, startWorker, eventually } = await listen();
    const send = startWorker();
    send(1);
    await eventually().toMatchObject({ delivered: 1 });
    receiver.faults = [{ type, nodes: [], amount: 100 }];
    send(40);
    await eventually().toSatisfy(({ dropped, caught }) => dropped + caught >= 5);
    await eventually().toMatchObject({
      delivered: 1,
      waiting: 40,
      recent: expect.arrayContaining([outcome]),
    });
    receiver.faults = [];
    await eventually().toMatchObject({ delivered: 41, waiting: 0 });
    send(1);
    await eventually().toMatchObject({ delivered: 42 });
    const { sentAgain, corrupted } = receiver.document();
    expect(sentAgain).toBeGreaterThan(0);
    startWorker()(3);
    await eventually().toMatchObject({
      delivered: 45,
      waiting: 0,
      misdelivered: 0,
      sentAgain,
      caught: corrupted,
    });
  },
);

it('counts the waiting results of a worker as lost when it ends or starts again', async () => {
  const { receiver, startWorker } = await listen();
  receiver.faults = [{ type: 'drop-results', nodes: [], amount: 100 }];
  startWorker()(3);
  startWorker()(2);
  expect(receiver.document()).toMatchObject({ waiting: 2, lost: 3 });
  receiver.workerEnded();
  expect(receiver.document()).toMatchObject({ waiting: 0, lost: 5 });
});

it('refuses results beyond the buffer of the stream', async () => {
  const { receiver, startWorker } = await listen();
  startWorker()(1100);
  expect(receiver.document().waiting).toBe(1024);
});

it('discards a repeated packet, and notices a repeated result', async () => {
  const { port, eventually } = await listen();
  const socket = createSocket('udp4');
  onTestFinished(() => void socket.close());
  const stream = new DeliveryStream({
    send(datagram) {
      for (const _ of [1, 2]) socket.send(datagram, port, '127.0.0.1');
    },
  });
  onTestFinished(() => void stream.destroy());
  socket.on('message', (datagram) => stream.receive(datagram));
  stream.write('0\n0\n');
  await eventually().toMatchObject({ delivered: 2, misdelivered: 1 });
  await eventually().toSatisfy(({ duplicates }) => duplicates > 0);
});
