/** The program is a text, which the type check of the repository does not see. */
import { fileURLToPath } from 'node:url';
import { createFileSystemLayer } from 'typescript/fs';
import { API, formatDiagnostics, ModuleKind } from 'typescript/sync';
import { expect, it } from 'vitest';
import { logThreadProgram } from './log-thread-program.js';

const file = fileURLToPath(new URL('program.js', import.meta.url)).replaceAll('\\', '/');
const types = `
/** @import { SharedMemory, ThreadCalls as Calls } from './log-thread-program.js' */
/** @typedef {{ [N in keyof Calls]: (...args: Parameters<Calls[N]>) => Awaited<ReturnType<Calls[N]>> }} BlockingCalls */
export {};`;
const compilerOptions = {
  allowJs: true,
  checkJs: true,
  strict: true,
  useUnknownInCatchVariables: false,
  module: ModuleKind.NodeNext,
  lib: ['lib.es2026.d.ts'],
  types: ['node'],
  customConditions: ['@synod/source'],
};

it('the program of the thread has no type errors, and implements ThreadCalls', () => {
  using api = new API();
  const fileSystem = createFileSystemLayer([[file, logThreadProgram + types]]);
  const snapshot = api.createSnapshot({
    fileSystem,
    createPrograms: [{ rootFiles: [file], compilerOptions }],
  });
  const [program] = snapshot.operation.createdPrograms;
  expect(program.getSourceFile(file)).toBeDefined();
  const errors = [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
  expect(formatDiagnostics(errors, api)).toBe('');
});
