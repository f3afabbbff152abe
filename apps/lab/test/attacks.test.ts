import { fileURLToPath } from 'node:url';
import { cleanUp, runCommand } from '@synod/testing/processes';
import { expect, it, onTestFinished } from 'vitest';

it('every attack, with few inputs, has the expected refusals and no unexpected effect', async () => {
  const program = fileURLToPath(new URL('../dist/main.js', import.meta.url));
  onTestFinished(cleanUp);
  const printed = await runCommand(process.execPath, program, 'attacks', '--scale', '0.01', '--brief');
  expect(printed.match(/\| yes \|/g)).toHaveLength(2 * 9);
});
