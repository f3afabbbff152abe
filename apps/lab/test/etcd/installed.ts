/** Handles tests that need programs which npm does not install. */
import { spawnSync } from 'node:child_process';
import type { TestContext } from 'vitest';

/** Skips a test if a program is missing. In CI the test fails instead, so that it cannot be left out unnoticed. */
export function requireProgram(context: TestContext, program: string, debianPackage: string): void {
  if (spawnSync('sh', ['-c', `command -v ${program}`]).status === 0) return;
  const reason = `${program} is not on the PATH; Debian has it in the package ${debianPackage}`;
  if (process.env.CI) throw new Error(reason);
  context.skip(reason);
}
