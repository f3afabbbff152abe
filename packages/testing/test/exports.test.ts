/** Calls every exported function and class of every package wrongly, as a caller without TypeScript might. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { isSynodError } from '@synod/core';
import { describe, expect, it } from 'vitest';

type Callable = (...values: unknown[]) => unknown;

const packages = fileURLToPath(new URL('../..', import.meta.url));
/** Entry points for the packages of this repository, not for applications. */
const internalEntries = /^\.\/(internal|toolkit|package\.json)(\/|$)/;
/** Functions whose options belong to another library. */
const foreignOptions = ['inSpan'];
/** Functions that work without arguments, and would start something. */
const startsWithoutArguments = ['startEtcd'];

const exported = new Map<Callable, string>();
for (const folder of readdirSync(packages)) {
  const manifest = `${packages}${folder}/package.json`;
  if (!existsSync(manifest)) continue;
  const { name, exports, private: isPrivate } = JSON.parse(readFileSync(manifest, 'utf8'));
  if (isPrivate) continue;
  for (const entry of Object.keys(exports).filter((each) => !internalEntries.test(each))) {
    const module: Record<string, Callable> = await import(
      `${packages}${folder}/${exports[entry]['@synod/source']}`
    );
    for (const [key, value] of Object.entries(module)) {
      // Errors are created by the packages, not by callers.
      if (typeof value === 'function' && !(value.prototype instanceof Error))
        exported.set(value, `${name}${entry.slice(1)}: ${key}`);
    }
  }
}

describe('every export of every package', () => {
  it('is found', () => {
    expect([...exported.values()]).toContain('@synod/raft: createRaftEngine');
    expect([...exported.keys()].filter((each) => optionsPosition(each) >= 0).length).toBeGreaterThan(40);
  });

  it('answers missing arguments with a typed error, if with any', async () => {
    const wrong: string[] = [];
    for (const [callable, name] of exported) {
      if (startsWithoutArguments.includes(callable.name)) continue;
      const error = await errorOf(callable, []);
      if (error !== undefined && !isSynodError(error)) wrong.push(`${name}: ${error}`);
    }
    expect(wrong, 'check the arguments with parseObject and its like').toEqual([]);
  });

  it('refuses an unknown option by its name', async () => {
    const wrong: string[] = [];
    for (const [callable, name] of exported) {
      const position = optionsPosition(callable);
      if (position < 0 || foreignOptions.includes(callable.name)) continue;
      const error = await errorOf(callable, [...Array.from({ length: position }), { misspelled: 1 }]);
      if (!isSynodError(error) || !error.message.includes('"misspelled"')) wrong.push(`${name}: ${error}`);
    }
    expect(wrong, 'call parseKnown before any other check').toEqual([]);
  });
});

async function errorOf(callable: Callable, values: unknown[]): Promise<unknown> {
  try {
    const result = await (isClass(callable) ? Reflect.construct(callable, values) : callable(...values));
    // A generator checks its arguments at its first step.
    if (/Generator/.test(result?.[Symbol.toStringTag])) await result.next();
    return undefined;
  } catch (error) {
    return error;
  }
}

/** Returns the position of the parameter that is destructured or named like options, or -1. */
function optionsPosition(callable: Callable): number {
  const start = isClass(callable) ? /\bconstructor\(([^)]*)\)/ : /\(([^)]*)\)/;
  const parameters = start.exec(String(callable))?.[1] ?? '';
  return parameters
    .split(',')
    .findIndex((each) => /^\s*(\{|(options|settings|budget|expectation)\b)/.test(each));
}

function isClass(callable: Callable): boolean {
  return String(callable).startsWith('class');
}
