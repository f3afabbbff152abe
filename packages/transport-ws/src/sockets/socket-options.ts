/** The settings of the package `ws`. */

/**
 * Returns the settings of every WebSocket, at both ends:
 *
 * - Compression is off. It costs more time than it saves on the wire, and lets a peer control memory use.
 * - Pings are not answered, because a peer could make this side queue answers without limit.
 * - A message may be at most `frameBytesMax` long. Nodes never fragment their messages, but a proxy may (RFC 6455
 *   §5.4). Each fragment costs extra memory, so the largest message may have one for each 256 bytes.
 * - Buffered chunks (socket reads) cost extra memory too, so their number is limited. The largest message still fits if
 *   its chunks average 256 bytes, and even a slow link delivers larger TCP segments.
 */
export function socketOptions({ frameBytesMax }: { readonly frameBytesMax: number }) {
  const piecesMax = Math.ceil(frameBytesMax / 256) + 256;
  return {
    perMessageDeflate: false,
    autoPong: false,
    maxPayload: frameBytesMax,
    maxFragments: piecesMax,
    maxBufferedChunks: piecesMax,
  };
}
