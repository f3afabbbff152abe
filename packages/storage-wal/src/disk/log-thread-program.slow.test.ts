/** The program is a text, which the type check of the repository does not see. */
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { logThreadProgram } from './log-thread-program.js';

const file = fileURLToPath(new URL('program.js', import.meta.url)).replaceAll('\\', '/');
const types = `
/** @import { ThreadCalls as Calls } from './log-thread-program.js' */
/** @typedef {{ [N in keyof Calls]: (...args: Parameters<Calls[N]>) => Awaited<ReturnType<Calls[N]>> }} BlockingCalls */
export {};`;
const options: ts.CompilerOptions = {
  allowJs: true,
  checkJs: true,
  strict: true,
  useUnknownInCatchVariables: false,
  module: ts.ModuleKind.NodeNext,
  lib: ['lib.es2022.d.ts'],
  types: ['node'],
  customConditions: ['@synod/source'],
};

it('the program of the thread has no type errors, and implements ThreadCalls', () => {
  const host = ts.createCompilerHost(options);
  host.readFile = (path) => (path === file ? logThreadProgram + types : ts.sys.readFile(path));
  const program = ts.createProgram([file], options, host);
  const source = program.getSourceFile(file);
  expect(source).toBeDefined();
  const errors = [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)];
  expect(ts.formatDiagnostics(errors, host)).toBe('');
});
