/** Generates the tables of the schema from proto/, and compares them with the file. `--update` writes it. */
import { readdirSync, readFileSync } from 'node:fs';
import protobuf from 'protobufjs';
import { expect, test } from 'vitest';

const directory = new URL('../proto/', import.meta.url);
const root = new protobuf.Root();
const declared = new Set<protobuf.ReflectionObject>();
const files = ['etcd', 'grpc']
  .flatMap((folder) => readdirSync(new URL(folder, directory)).map((name) => `${folder}/${name}`))
  .sort()
  .map(parseFile);
root.resolveAll();

test('the schema tables agree with the .proto files', async () => {
  await expect(tablesSource()).toMatchFileSnapshot('../src/wire/schema-files.ts');
});

function parseFile(name: string) {
  const parsed = protobuf.parse(readFileSync(new URL(name, directory), 'utf8'), root, { keepCase: true });
  const own = root.define(parsed.package ?? '').nestedArray.filter((each) => !declared.has(each));
  for (const each of own) declared.add(each);
  const messages = own.filter((each) => each instanceof protobuf.Type);
  return {
    name,
    package: parsed.package,
    imports: parsed.imports ?? [],
    messages,
    enums: [...own, ...messages.flatMap((each) => each.nestedArray)].filter(
      (each) => each instanceof protobuf.Enum,
    ),
    services: own.filter((each) => each instanceof protobuf.Service),
  };
}

function source(subject: string, parts: string[]): string {
  const head = `// biome-ignore-all format: generated\n/** ${subject} Generated; see proto/README.md. */`;
  return `${head}\n${parts.join('\n\n')}\n`;
}

function block(open: string, lines: string[], close: string): string {
  if (lines.length === 0) return open + close;
  return [open, ...lines.map((line) => line.replace(/^/gm, '  ')), close].join('\n');
}

function tablesSource(): string {
  const tables = files.map((file) => {
    const enums = file.enums.map(({ fullName, values }) => {
      expect(Object.values(values), 'enum values count from 0').toEqual([...Object.keys(values).keys()]);
      return `${literal(fullName)}: ${literal(Object.keys(values))},`;
    });
    const messages = file.messages.map((each) => `${each.name}: ${literal(each.fieldsArray.map(fieldRow))},`);
    const services = file.services.map((each) =>
      block(`${each.name}: [`, each.methodsArray.map(methodRow), '],'),
    );
    const lines = [
      `name: ${literal(file.name)}, package: ${literal(file.package)}, imports: ${literal(file.imports)},`,
      block('services: {', services, '},'),
      block('messages: {', messages, '},'),
      block('enums: {', enums, '},'),
    ];
    return block('{', lines, '},');
  });
  return source('The content of the .proto files, so that they need not be parsed at startup.', [
    block(
      '/** One entry per file; schema.ts describes the rows. */\nexport const schemaFiles = [',
      tables,
      '] as const;',
    ),
  ]);
}

function fieldRow(field: protobuf.Field): unknown[] {
  const scalar = field.getOption('jstype') === 'JS_STRING' ? `big${field.type}` : field.type;
  const group = field.repeated ? 'repeated' : field.partOf?.name;
  return [
    field.id,
    field.name,
    field.resolvedType?.fullName ?? scalar,
    ...(group === undefined ? [] : [group]),
  ];
}

function methodRow(method: protobuf.Method): string {
  const kind = method.requestStream ? 'bidirectional' : method.responseStream ? 'serverStream' : 'unary';
  return `${literal([method.name, kind, method.requestType, method.responseType])},`;
}

function literal(value: unknown): string {
  return JSON.stringify(value).replaceAll('"', "'").replaceAll(',', ', ');
}
