import { fileURLToPath } from 'node:url';
import { cleanUp, Subprocess } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';

it('every attack, with few inputs, has the expected refusals and no unexpected effect', async () => {
  const program = fileURLToPath(new URL('../dist/main.js', import.meta.url));
  onTestFinished(cleanUp);
  const lab = new Subprocess([process.execPath, program, 'attacks', '--scale', '0.01', '--brief']);
  await lab.result();
  expect(lab.output.match(/\| yes \|/g)).toHaveLength(2 * 9);
});
