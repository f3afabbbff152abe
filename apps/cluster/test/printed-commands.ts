/** Finds the commands in advice that the program prints, and executes them. */

import type { ExplainDocument } from '@synod/telemetry';
import { waitFor } from '@synod/testing/internal/processes';
import { expect } from 'vitest';
import { readJson, runSynod } from './cluster-process.js';

/** Returns the first command of a name that a text contains, up to a quote, `&&` or the end of the sentence. */
export function printed(name: string, text: string | undefined): string {
  const found = new RegExp(`synod ${name}.*?(?=["\`]| &&|\\.?$|\\. )`, 'm').exec(text ?? '');
  return found?.[0] ?? expect.fail(`"synod ${name}" is not in: ${text}`);
}

/**
 * Runs a command that {@link printed} finds. Returns its output.
 *
 * @param more - Arguments that the operator's environment supplies, such as the endpoint.
 */
export async function runPrinted(
  name: string,
  text: string | undefined,
  ...more: readonly string[]
): Promise<string> {
  const { code, stdout, stderr } = await runSynod([...printed(name, text).split(' ').slice(1), ...more]);
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Waits for a finding of the node at `url`, and returns its advice. */
export async function adviceAt(url: string, code: string, init?: RequestInit): Promise<string> {
  return await waitFor(`the finding ${code}`, async () => {
    const { findings } = await readJson<ExplainDocument>(await fetch(`${url}/v1/explain`, init));
    return findings.find((finding) => finding.code === code)?.next;
  });
}
