/**
 * Translates between the hexadecimal ids of etcd members and their names. A node translates at its REST interface and in
 * its events, so gateways, the dashboard and commands see only names.
 */
import { isNodeId, type NodeId } from '@synod/core';
import type { MemberRequest } from '@synod/node';

/** Fields that programs compare across nodes, so they must not depend on the names that a node knows. */
const untranslated: readonly string[] = ['memberId', 'founders'];

/** The names of the members at one time. */
export class MemberNames {
  readonly #names = new Map<NodeId, string>();

  /** @param members - A member keeps its id if its name is not unique, or is not valid as the id of a node. */
  constructor(members: readonly { readonly id: NodeId; readonly name: string }[]) {
    for (const { id, name } of members) {
      const isUnique = members.every(
        (other) => other.id === id || (other.name !== name && other.id !== name),
      );
      if (isUnique && isNodeId(name) && name !== id) this.#names.set(id, name);
    }
  }

  /** Replaces the ids in a text, such as a message of the engine or the transport. */
  inText(text: string): string {
    return this.#names.size === 0
      ? text
      : text.replace(/\b[0-9a-f]{16}\b/g, (id) => this.#names.get(id) ?? id);
  }

  /** Replaces the ids in all strings of the JSON text of an object. */
  inJson(json: string): string {
    if (this.#names.size === 0) return json;
    const original: Readonly<Record<string, unknown>> = JSON.parse(json);
    const kept = untranslated.map((field) => [field, original[field]]);
    return JSON.stringify({ ...JSON.parse(this.inText(json)), ...Object.fromEntries(kept) });
  }

  /** Replaces the ids in all strings of a document. */
  inDocument<Document extends object>(document: Document): Document {
    return this.#names.size === 0 ? document : JSON.parse(this.inJson(JSON.stringify(document)));
  }

  /** Replaces the names in a request by ids. */
  resolve(request: MemberRequest): MemberRequest {
    const idOf = (name: string) => [...this.#names].find(([, each]) => each === name)?.[0] ?? name;
    if (request.type === 'list') return request;
    if (request.type === 'transfer')
      return request.to === undefined ? request : { ...request, to: idOf(request.to) };
    const replaced = request.type === 'set' &&
      request.replaces !== undefined && { replaces: idOf(request.replaces) };
    return { ...request, id: idOf(request.id), ...replaced };
  }
}
