/**
 * Applies link faults to sockets, with and without TLS. The side that opens a connection applies the faults in both
 * directions, because only that side knows the peer before the handshake.
 */
import { Socket } from 'node:net';
import { FaultyPath, retransmitMs } from './faulty-path.js';
import type { LinkFaults } from './node-faults.js';

/**
 * Wraps all connections that this process opens from now on.
 *
 * @param linkTo - Returns the current faults of the link to a port; `undefined` if no peer listens on that port.
 */
export function wrapSockets(linkTo: (port: number) => LinkFaults | undefined): void {
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    // `net.connect` passes its arguments as one array.
    const port = Number(Reflect.get(Object(args.flat()[0]), 'port'));
    const initial = linkTo(port);
    if (initial === undefined) return Reflect.apply(connect, this, args);
    const link = (): LinkFaults => linkTo(port) ?? initial;
    wrapWrites(this, new FaultyPath(() => link().outgoing));
    wrapReads(this, new FaultyPath(() => link().incoming));
    const attempt = (): void => {
      if (this.destroyed) return;
      // The TCP handshake needs both directions.
      if (link().outgoing.isCut || link().incoming.isCut) setTimeout(attempt, retransmitMs);
      else Reflect.apply(connect, this, args);
    };
    Object.assign(this, { connecting: true });
    attempt();
    return this;
  };
}

function wrapWrites(socket: Socket, path: FaultyPath): void {
  const { _write, _writev, _final } = socket;
  const send: NonNullable<Socket['_writev']> = (chunks, accepted) => {
    const bytes = Buffer.concat(chunks.map(({ chunk, encoding }) => Buffer.from(chunk, encoding)));
    const mustWait = path.isFull;
    path.send(bytes.length, (done) =>
      _write.call(socket, bytes.toString('latin1'), 'latin1', (error) => {
        if (error) socket.destroy(error);
        done();
        if (mustWait) accepted();
      }),
    );
    if (!mustWait) accepted();
  };
  socket._write = (chunk, encoding, accepted) =>
    path.isClear ? _write.call(socket, chunk, encoding, accepted) : send([{ chunk, encoding }], accepted);
  socket._writev = (chunks, accepted) =>
    path.isClear ? _writev?.call(socket, chunks, accepted) : send(chunks, accepted);
  socket._final = (ended) =>
    path.isClear
      ? _final.call(socket, ended)
      : path.send(0, (done) => {
          done();
          _final.call(socket, ended);
        });
  socket.once('close', () => path.close());
}

function wrapReads(socket: Socket, path: FaultyPath): void {
  const push = socket.push.bind(socket);
  socket.push = (chunk: Buffer | null) => {
    if (path.isClear) return push(chunk);
    path.send(chunk?.length ?? 0, (done) => {
      push(chunk);
      done();
    });
    return !path.isFull;
  };
  socket.once('close', () => path.close());
}
