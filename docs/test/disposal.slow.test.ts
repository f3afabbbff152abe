/** Every public type with `close()` works with `await using`. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';

/** Users implement these interfaces, so they must not demand a further method. Only its node closes a `PeerCalls`. */
const exempt =
  /^(Transport|NodeStorage|SnapshotReader|FileHandle|PeerSocket|PeerSocketEvents|SocketProvider|PeerCalls)$/;
const packages = fileURLToPath(new URL('../../packages', import.meta.url));

it('every exported type with close, and every such result of a function, can be disposed', () => {
  const files = fs.globSync('*/package.json', { cwd: packages }).flatMap((path) => {
    const manifest = JSON.parse(fs.readFileSync(join(packages, path), 'utf8'));
    return Object.entries<{ default?: { types?: string } }>(manifest.private ? {} : manifest.exports).flatMap(
      ([name, entry]) =>
        entry.default?.types === undefined || name.includes('internal')
          ? []
          : join(packages, path, '..', entry.default.types),
    );
  });
  const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext, types: ['node'] });
  const checker = program.getTypeChecker();
  const exported = files.flatMap((file) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file) as ts.Node) as ts.Symbol;
    return checker.getExportsOfModule(module);
  });
  const closable = exported
    .flatMap((symbol) => [
      checker.getDeclaredTypeOfSymbol(symbol),
      ...checker
        .getTypeOfSymbol(symbol)
        .getCallSignatures()
        .flatMap((signature) => checker.getAwaitedType(signature.getReturnType()) ?? []),
    ])
    .filter((type) => type.getProperty('close') !== undefined);
  const lacking = closable.filter(
    (type) => !type.getProperties().some(({ name }) => /^__@(asyncD|d)ispose@/.test(name)),
  );
  expect(closable.map((type) => checker.typeToString(type))).toContain('WebSocketClient');
  expect(lacking.map((type) => checker.typeToString(type)).filter((name) => !exempt.test(name))).toEqual([]);
});
