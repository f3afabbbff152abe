/** Reads the YAML of a configuration file. Repeated keys, merge keys and further documents are treated as in etcd. */
import { readFile } from 'node:fs/promises';
import { InvalidArgumentError } from '@synod/core';
import { fileText, lineAt } from '@synod/node/internal';
import { describeCauses } from '@synod/telemetry/internal';
import type { Document } from 'yaml';

/** A mapping. A key without a value has `null`. */
export type FileMapping = ReadonlyMap<string, FileMapping | FileText | null>;

/** A scalar, or a list whose items are joined by commas. */
export interface FileText {
  readonly text: string;
  /** A scalar without quotes as it is written, such as `1.10` where `text` is `1.1`. */
  readonly plain?: string | undefined;
}

type Yaml = typeof import('yaml');

/**
 * Returns the mapping at the top of a file.
 *
 * @param onIgnored - Told about the parts of the file that have no effect.
 * @throws InvalidArgumentError if the file is missing, is not YAML in UTF-8, or holds no mapping.
 */
export async function readConfigFile(
  file: string,
  onIgnored: (problem: string) => void,
): Promise<FileMapping> {
  const yaml = await import('yaml');
  const ignored = new Set<string>();
  let content: ReturnType<typeof contentOf>;
  try {
    content = contentOf(yaml, fileText(await readFile(file)), ignored);
  } catch (error) {
    throw new InvalidArgumentError(`--config-file cannot be read: ${describeCauses(error)}`);
  }
  for (const part of ignored) onIgnored(`${file} has ${part}: remove it`);
  return mappingOf(content, file);
}

/** Returns a value that must be a mapping, or be empty. */
export function mappingOf(value: FileMapping | FileText | null, subject: string): FileMapping {
  if (value !== null && 'text' in value)
    throw new InvalidArgumentError(`--config-file: ${subject} must consist of lines such as "name: value"`);
  return value ?? new Map();
}

function contentOf(yaml: Yaml, source: string, ignored: Set<string>): FileMapping | FileText | null {
  const [document, ...further] = yaml.parseAllDocuments(source, {
    intAsBigInt: true,
    uniqueKeys: false,
    schema: 'core',
  });
  if (document === undefined) return null;
  checkCharacters(yaml, document, source);
  if (document.errors.length > 0) throw document.errors[0];
  if (further.some(({ contents }) => yaml.isCollection(contents)))
    ignored.add('a further document after "---", which is not read');

  const targetOf = (node: unknown): unknown => {
    if (!yaml.isAlias(node)) return node;
    return node.resolve(document) ?? fail(`the anchor ${node.source} is not defined`);
  };
  const convert = (written: unknown, parents: readonly unknown[]): FileMapping | FileText | null => {
    const node = targetOf(written);
    if (parents.includes(node)) fail('an anchor contains itself');
    const inner = (child: unknown) => convert(child, [...parents, node]);
    const textOf = (child: unknown) => Object(inner(child)).text ?? '';
    if (yaml.isSeq(node)) return { text: node.items.map(textOf).join() };
    if (yaml.isScalar(node) && node.value !== null)
      return {
        text: String(node.value),
        plain: node.type === 'PLAIN' && !node.tag ? node.source : undefined,
      };
    if (!yaml.isMap(node)) return null;
    const mapping = new Map<string, FileMapping | FileText | null>();
    const own = new Set<string>();
    for (const { key, value } of node.items) {
      const name = textOf(key);
      if (name === '<<' && yaml.isScalar(key) && (key.type === 'PLAIN' || key.tag?.endsWith(':merge'))) {
        // Contrary to YAML's specification, etcd lets a merged key replace one that stands above the merge.
        const sources = yaml.isSeq(value) ? [...value.items].reverse() : [value];
        for (const each of sources) for (const entry of mappingOf(inner(each), '<<')) mapping.set(...entry);
        continue;
      }
      if (own.has(name)) ignored.add(`an earlier value of ${name}, which a later one replaces`);
      own.add(name);
      mapping.set(name, inner(value));
    }
    return mapping;
  };
  return convert(document.contents, []);
}

/** Refuses characters that would silently become part of a name or value. Comments may have any. */
function checkCharacters(yaml: Yaml, document: Document, source: string): void {
  yaml.visit(document, {
    Scalar(_key, { range, type }) {
      const [start = 0, end = 0] = range ?? [];
      const written = source.slice(start, end);
      const lineOf = (offset: number) => `line ${lineAt(source, start + offset)}`;
      const undecoded = written.indexOf('\ufffd');
      if (undecoded >= 0) fail(`${lineOf(undecoded)} is not encoded in UTF-8: save the file as UTF-8`);
      const invisible = type === 'PLAIN' ? /[^\S \t\n]|\p{Cf}/u.exec(written) : null;
      if (invisible === null) return;
      const code = invisible[0].codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0');
      fail(
        `${lineOf(invisible.index)} has the invisible character U+${code}, which YAML does not read as a space: ` +
          'replace it with a space or remove it. If it belongs to a value, put that value in quotes',
      );
    },
  });
}

function fail(problem: string): never {
  throw new Error(problem);
}
