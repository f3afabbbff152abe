#!/usr/bin/env node
/** The command `npx synod`. The program is a separate package, because applications do not need its dependencies. */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const load = createRequire(import.meta.url);
const program = findProgram();
if (program === undefined) {
  const name = `@synod/cluster@${load('../package.json').version}`;
  console.error(
    `The program synod is a separate package: run "npm install --save-dev ${name}" and try again, or use "npx ${name}".`,
  );
  process.exitCode = 1;
} else {
  await import(program.href);
}

/**
 * Finds the executable of `@synod/cluster`. Searches from this package first, and then from the current directory,
 * because npx may run this package from its cache, outside the project.
 */
function findProgram(): URL | undefined {
  try {
    const manifest = load.resolve('@synod/cluster/package.json', {
      paths: [import.meta.dirname, process.cwd()],
    });
    return new URL(load(manifest).bin.synod, pathToFileURL(manifest));
  } catch {
    return undefined;
  }
}
