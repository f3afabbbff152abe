/**
 * Handshake of a connection, as a state machine without sockets: it takes frames and decisions, and returns what to
 * send and what to do next. The dialer is the side that opened the connection. Each side checks the other's hello, and
 * then asks the transport's user whether to accept that peer. This decision is called admission.
 *
 * ```text
 * dialer                                   listener
 *   | ---- hello -------------------------> |  checked; then, if accepted:
 *   | <------------------------- hello ---- |
 *   |  checked; admitted, durably           |  admitted, durably
 *   | ---- welcome -----------------------> |
 *   | <----------------------- welcome ---- |
 * ```
 *
 * If the nodes have a token, each node must prove that it holds the token before being admitted (see token-proof.ts).
 * The dialer proves first, so that a listener sends no proof to an unauthenticated client:
 *
 * ```text
 *   | ---- hello, nonce ------------------> |  checked
 *   | <------------------ hello, nonce ---- |
 *   |  checked
 *   | ---- proof -------------------------> |  verified; then it admits
 *   | <-------------------------- proof --- |
 *   |  verified; then it admits             |
 * ```
 *
 * Either side may send a refusal instead of its next frame. A side considers the connection up once it has both sent
 * and received a welcome. A listener reveals nothing about itself before it has checked the dialer's hello. Both
 * admissions run concurrently.
 *
 * The other side counts as verified once its proof is accepted or, if there is no token, its hello. A refusal that
 * arrives earlier could be forged. In two cases it is reported as `UNAUTHENTICATED`, without its original reason:
 *
 * - This side is the listener. A real dialer has no reason to refuse that early, because the listener has already made
 *   the same checks.
 * - The refusal claims that the admission failed. A real peer cannot have run the admission yet.
 */

import {
  DecodeError,
  type HelloDetails,
  type HelloRefusal,
  type Incarnation,
  type NodeId,
  type PeerHello,
} from '@synod/core';
import { printable } from '../../calls/printable.js';
import {
  type HandshakeRole,
  type Hello,
  type LinkSettings,
  openHandshakeFrame,
  sealHello,
  sealProof,
  sealRefusal,
  sealWelcome,
  supportedVersions,
} from './handshake-frames.js';
import type { TokenProof } from './token-proof.js';

/** Parameters of a handshake. */
export interface HandshakeTerms {
  /** This end. */
  readonly role: HandshakeRole;
  /** This node's cluster. */
  readonly cluster: string;
  /** This node. */
  readonly id: NodeId;
  /** Identifies this node's storage. It changes if the node loses its data. */
  readonly incarnation: Incarnation;
  /** This node's settings, which are sent to the peer in the welcome. */
  readonly settings: LinkSettings;
  /** The node that a dialer wants to reach; unused by a listener. */
  readonly wantedId?: NodeId | undefined;
  /** Returns the cluster epoch and the address to send in this node's hello. */
  readonly details?: (() => HelloDetails | undefined) | undefined;
  /** Whether a node is a configured peer. */
  isKnown(id: NodeId): boolean;
  /** Whether the dialer's certificate was issued for the given node. Omitted when no certificate is required. */
  readonly certificateNames?: ((id: NodeId) => boolean) | undefined;
  /** Creates and verifies token proofs; omitted when this node has no token. */
  readonly authentication?: TokenProof | undefined;
}

/** What to do after a frame or a decision. First send the frames in `send`. */
export type HandshakeStep =
  /** Wait for the next frame. */
  | { readonly type: 'wait'; readonly send: readonly Uint8Array[] }
  /** Ask for this peer's admission, then call {@link Handshake.decide}. */
  | { readonly type: 'admit'; readonly send: readonly Uint8Array[]; readonly hello: PeerHello }
  /** The connection is up. */
  | {
      readonly type: 'up';
      readonly send: readonly Uint8Array[];
      readonly peer: NodeId;
      /** The negotiated version: the newest that both sides support. */
      readonly version: number;
      /** The settings from the peer's welcome. */
      readonly settings: LinkSettings;
    }
  /** The handshake failed. `peer` is the other node, or the id that it claims. */
  | {
      readonly type: 'refused';
      readonly send: readonly Uint8Array[];
      readonly by: 'us' | 'peer';
      readonly peer: NodeId | undefined;
      readonly refusal: HelloRefusal;
    };

const nothing: readonly Uint8Array[] = [];
const noNonce = new Uint8Array(0);
/** Refusal codes that a real peer sends only as the result of its admission, and therefore never before its proof. */
const admissionCodes: readonly HelloRefusal['code'][] = ['INCARNATION_LOST', 'WRONG_EPOCH', 'WRONG_ADDRESS'];

/** The other end's hello, after it passed all checks of its content. */
interface CheckedHello {
  readonly hello: Hello;
  /** The hello exactly as received. */
  readonly bytes: Uint8Array;
}

/** The handshake of one connection. */
export class Handshake {
  /** The settings from the peer's welcome; `undefined` until it arrives. */
  #peerSettings: LinkSettings | undefined;
  readonly #terms: HandshakeTerms;
  /** Id that the other side claims, which may be unverified. Used only in error and log messages. */
  #peer: NodeId | undefined;
  #sentHello: Uint8Array | undefined;
  #checked: CheckedHello | undefined;
  /** The peer whose admission was requested. */
  #admissionPeer: NodeId | undefined;
  #sentWelcome = false;
  #refused = false;
  #refusedByPeer = false;

  /** @param terms - Parameters of the handshake. */
  constructor(terms: HandshakeTerms) {
    this.#terms = terms;
    this.#peer = terms.wantedId;
  }

  /**
   * Whether the reason that the other end gives for a refusal or a close may appear in this node's events and logs. A
   * dialer needs no proof, because it chose the address. A listener first needs a valid hello and, if there is a token,
   * a valid proof.
   */
  get mayQuote(): boolean {
    return this.#terms.role === 'dialer' || this.#admissionPeer !== undefined;
  }

  /** Returns the first frames to send: a dialer's hello, or nothing for a listener. */
  open(): readonly Uint8Array[] {
    const { role, wantedId } = this.#terms;
    return role === 'dialer' && wantedId !== undefined ? [this.#hello(wantedId)] : nothing;
  }

  /** Handles one message from the peer. Invalid content never causes an exception. */
  receive(bytes: Uint8Array): HandshakeStep {
    try {
      const frame = openHandshakeFrame(bytes);
      if (this.#refused && frame.type !== 'refuse') return { type: 'wait', send: nothing };
      switch (frame.type) {
        case 'hello':
          return this.#onHello({ hello: frame.hello, bytes: new Uint8Array(bytes) });
        case 'proof':
          return this.#onProof(frame.proof);
        case 'welcome':
          return this.#onWelcome(frame.settings);
        case 'refuse':
          return this.#onRefusal(frame.refusal);
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      return this.#refuse('MALFORMED', error.message);
    }
  }

  /**
   * Continues with the decision that an `admit` step requested.
   *
   * @param refusal - `undefined` to admit the peer, or why it is refused.
   */
  decide(refusal: HelloRefusal | undefined): HandshakeStep {
    if (refusal !== undefined) return this.#refuse(refusal.code, refusal.reason);
    if (this.#refused) return { type: 'wait', send: nothing };
    this.#sentWelcome = true;
    return this.#upOrWait([sealWelcome(this.#terms.settings)]);
  }

  #onHello(checked: CheckedHello): HandshakeStep {
    if (this.#checked !== undefined)
      return this.#refuse('MALFORMED', 'received a second hello: send only one');
    const { hello } = checked;
    this.#peer ??= hello.id;
    const refusal = checkHello(hello, this.#terms);
    if (refusal !== undefined) return this.#refuse(refusal.code, refusal.reason);
    this.#checked = checked;
    const { role, authentication } = this.#terms;
    const send = role === 'listener' ? [this.#hello(hello.id)] : nothing;
    if (authentication === undefined) return this.#admit(hello, send);
    if (role === 'listener') return { type: 'wait', send };
    return { type: 'wait', send: [this.#prove(authentication, checked)] };
  }

  #onProof(proof: Uint8Array): HandshakeStep {
    const { role, authentication, id } = this.#terms;
    const checked = this.#checked;
    if (checked === undefined || authentication === undefined || this.#admissionPeer !== undefined)
      return this.#refuse('MALFORMED', 'received an unexpected proof');
    const prover = role === 'dialer' ? 'listener' : 'dialer';
    if (!authentication.verify(prover, ...this.#hellos(checked), proof)) {
      const reason = `${checked.hello.id} did not prove to ${id} that it has the cluster token: configure the same token on both`;
      return this.#refuse('UNAUTHENTICATED', reason);
    }
    return this.#admit(checked.hello, role === 'listener' ? [this.#prove(authentication, checked)] : nothing);
  }

  #prove(authentication: TokenProof, checked: CheckedHello): Uint8Array {
    return sealProof(authentication.prove(this.#terms.role, ...this.#hellos(checked)));
  }

  /** Returns both hellos exactly as sent, the dialer's first. */
  #hellos({ bytes }: CheckedHello): [Uint8Array, Uint8Array] {
    const sent = this.#sentHello ?? noNonce;
    return this.#terms.role === 'dialer' ? [sent, bytes] : [bytes, sent];
  }

  #admit({ id, incarnation, epoch, address }: Hello, send: readonly Uint8Array[]): HandshakeStep {
    this.#admissionPeer = id;
    return { type: 'admit', send, hello: { id, incarnation, epoch, address } };
  }

  #onWelcome(settings: LinkSettings): HandshakeStep {
    if (this.#admissionPeer === undefined)
      return this.#refuse(
        'MALFORMED',
        'received a welcome before the hello or, with a token, before the proof',
      );
    if (this.#peerSettings !== undefined) return this.#refuse('MALFORMED', 'received a second welcome');
    this.#peerSettings = settings;
    return this.#upOrWait(nothing);
  }

  #onRefusal(received: HelloRefusal): HandshakeStep {
    if (this.#refusedByPeer) return { type: 'wait', send: nothing };
    this.#refusedByPeer = true;
    this.#refused = true;
    const isBelieved = admissionCodes.includes(received.code)
      ? this.#admissionPeer !== undefined
      : this.mayQuote;
    const reason =
      'the other end sent a refusal without proving that it is a peer: check what runs at its address';
    const refusal: HelloRefusal = isBelieved ? received : { code: 'UNAUTHENTICATED', reason };
    return { type: 'refused', send: nothing, by: 'peer', peer: this.#peer, refusal };
  }

  #upOrWait(send: readonly Uint8Array[]): HandshakeStep {
    const peer = this.#admissionPeer;
    const settings = this.#peerSettings;
    if (peer === undefined || !this.#sentWelcome || settings === undefined) return { type: 'wait', send };
    const theirs = this.#checked?.hello.versions.greatest ?? supportedVersions.least;
    return { type: 'up', send, peer, settings, version: Math.min(theirs, supportedVersions.greatest) };
  }

  #refuse(code: HelloRefusal['code'], reason: string): HandshakeStep {
    if (this.#refused) return { type: 'wait', send: nothing };
    this.#refused = true;
    const refusal = { code, reason };
    return { type: 'refused', send: [sealRefusal(refusal)], by: 'us', peer: this.#peer, refusal };
  }

  #hello(wantedId: NodeId): Uint8Array {
    const { cluster, id, incarnation, authentication, details } = this.#terms;
    const { epoch, address } = details?.() ?? {};
    const nonce = authentication?.nonce ?? noNonce;
    this.#sentHello = sealHello({
      versions: supportedVersions,
      cluster,
      id,
      wantedId,
      incarnation,
      nonce,
      epoch,
      address,
    });
    return this.#sentHello;
  }
}

/** Checks the content of a hello. If several checks would fail, returns the most informative refusal. */
function checkHello(hello: Hello, terms: HandshakeTerms): HelloRefusal | undefined {
  const { least, greatest } = supportedVersions;
  if (hello.versions.greatest < least || hello.versions.least > greatest) {
    return {
      code: 'VERSION_MISMATCH',
      reason: `${terms.id} supports transport versions ${least} to ${greatest}, ${hello.id} supports ${hello.versions.least} to ${hello.versions.greatest}: upgrade the older one`,
    };
  }
  if (hello.cluster !== terms.cluster) {
    return {
      code: 'WRONG_CLUSTER',
      reason: `${terms.id} belongs to cluster "${printable(terms.cluster)}", ${hello.id} to "${printable(hello.cluster)}": configure the same cluster name on both, or correct the addresses`,
    };
  }
  const other = terms.role === 'dialer' ? checkListener(hello, terms) : checkDialer(hello, terms);
  return other ?? checkToken(hello, terms);
}

/**
 * Checks that both nodes have a token, or neither. A node without a token must not accept a peer that expects
 * authentication.
 */
function checkToken(hello: Hello, terms: HandshakeTerms): HelloRefusal | undefined {
  const ours = terms.authentication !== undefined;
  const theirs = hello.nonce.length > 0;
  if (ours === theirs) return undefined;
  const [withToken, withoutToken] = ours ? [terms.id, hello.id] : [hello.id, terms.id];
  return {
    code: 'UNAUTHENTICATED',
    reason: `${withToken} has a cluster token and ${withoutToken} has none: configure the same token on all nodes`,
  };
}

function checkListener(hello: Hello, terms: HandshakeTerms): HelloRefusal | undefined {
  if (hello.id === terms.wantedId && hello.wantedId === terms.id) return undefined;
  return {
    code: 'WRONG_NODE',
    reason: `${terms.id} expected ${terms.wantedId ?? 'no node'} at this address, but found ${hello.id}: correct the address of ${terms.wantedId ?? 'this peer'}`,
  };
}

function checkDialer(hello: Hello, terms: HandshakeTerms): HelloRefusal | undefined {
  if (hello.wantedId !== terms.id) {
    return {
      code: 'WRONG_NODE',
      reason: `${hello.id} expected ${hello.wantedId} at this address, but found ${terms.id}: correct the address of ${hello.wantedId}`,
    };
  }
  if (!terms.isKnown(hello.id)) {
    return {
      code: 'UNKNOWN_NODE',
      reason: `${hello.id} is not a peer of ${terms.id}: add it to that node's peers, or remove ${terms.id} from the peers of ${hello.id}`,
    };
  }
  if (terms.certificateNames?.(hello.id) === false) {
    return {
      code: 'WRONG_CERTIFICATE',
      reason: `the certificate of ${hello.id} does not name ${hello.id}, is revoked, or is not allowed: issue one with the DNS name ${hello.id}`,
    };
  }
  if (hello.id > terms.id) {
    return {
      code: 'MALFORMED',
      reason: `${hello.id} connected to ${terms.id}: the node with the smaller id must open the connection`,
    };
  }
  return undefined;
}
