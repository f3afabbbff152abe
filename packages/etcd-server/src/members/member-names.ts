/**
 * Translates between the hexadecimal ids of etcd members and their names. A node translates at its REST interface and
 * in its events, so gateways, the dashboard and commands see only names. For the offline commands, it also saves the
 * names in its data directory and in its recording (the trace that is used for replay).
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isNodeId, type NodeId } from '@synod/core';
import type { MemberRequest } from '@synod/node/internal';
import { RestError, restErrorOf } from '../http/rest-errors.js';

/** Name of the file in a data directory that stores the names, in the format of {@link MemberNames.toString}. */
export const namesFile = 'member-names';
/** Prefix of the notes in a recording that list the names, in the same format as `namesFile`. */
export const namesNote = 'MEMBER_NAMES ';

/** Fields whose ids are not translated. Programs compare them across nodes, and nodes may know different names. */
const untranslated: readonly string[] = ['memberId', 'founders'];

/** The names of the members at one time. */
export class MemberNames {
  readonly #names = new Map<NodeId, string>();

  /**
   * @param members - A member's id is not translated if its name is not unique, or is not valid as the id of a node.
   */
  constructor(members: readonly { readonly id: NodeId; readonly name: string }[]) {
    for (const { id, name } of members) {
      const isUnique = members.every(
        (other) => other.id === id || (other.name !== name && other.id !== name),
      );
      if (isUnique && isNodeId(name) && name !== id) this.#names.set(id, name);
    }
  }

  /** Returns the names that a node has saved in its data directory. If there are none, no id is translated. */
  static async read(directory: string): Promise<MemberNames> {
    return MemberNames.parse(await readFile(join(directory, namesFile), 'utf8').catch(() => ''));
  }

  /** Parses one or more outputs of {@link MemberNames.toString}. If an id has several names, the last one wins. */
  static parse(text: string): MemberNames {
    const pairs = [...text.matchAll(/(\S+)=([0-9a-f]{16})\b/g)];
    const names = new Map(pairs.map(([, name = '', id = '']) => [id, name]));
    return new MemberNames([...names].map(([id, name]) => ({ id, name })));
  }

  /** Returns the names as `NAME=ID NAME=ID`. */
  toString(): string {
    return [...this.#names].map(([id, name]) => `${name}=${id}`).join(' ');
  }

  /** Returns the id of the member with this name. Any other text is returned unchanged. */
  idOf(name: string): NodeId {
    return [...this.#names].find(([, each]) => each === name)?.[0] ?? name;
  }

  /** Replaces the ids in the message of an error. */
  inError(error: unknown): unknown {
    const { status, code, message, effect, retryable } = restErrorOf(error);
    const named = this.inText(message);
    return named === message ? error : new RestError({ status, code, message: named, effect, retryable });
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
    if (request.type === 'list') return request;
    if (request.type === 'transfer')
      return request.to === undefined ? request : { ...request, to: this.idOf(request.to) };
    const replaced = request.type === 'set' &&
      request.replaces !== undefined && { replaces: this.idOf(request.replaces) };
    return { ...request, id: this.idOf(request.id), ...replaced };
  }
}
