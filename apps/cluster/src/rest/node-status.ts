/** Parses the status that another process has sent. */
import type { NodeStatusDocument } from './rest-documents.js';
import { fieldOf, parseJson } from './rest-errors.js';

/**
 * Parses JSON text as a node status; returns `undefined` for any other text. Validates only the identity, state and
 * role of the node.
 */
export function readNodeStatus(text: string): NodeStatusDocument | undefined {
  const document = parseJson(text);
  return isNodeStatus(document) ? document : undefined;
}

/** Returns whether a parsed document is a node status. */
export function isNodeStatus(document: unknown): document is NodeStatusDocument {
  if (typeof fieldOf(document, 'id') !== 'string' || typeof fieldOf(document, 'state') !== 'string')
    return false;
  const engine = fieldOf(document, 'engine');
  if (engine === undefined) return true;
  const leader = fieldOf(engine, 'leader');
  const hasIdentity =
    typeof fieldOf(engine, 'role') === 'string' && typeof fieldOf(engine, 'id') === 'string';
  return (
    hasIdentity &&
    typeof fieldOf(engine, 'term') === 'number' &&
    (leader === undefined || typeof leader === 'string')
  );
}
