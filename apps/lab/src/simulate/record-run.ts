/** Runs a script and records every engine, for `synod replay`. */
import * as fs from 'node:fs';
import { type RunReport, recordScript, type Script } from '@synod/simulator';
import type { SimulationSubject } from './simulation-subject.js';

/**
 * Runs a script and writes its recording.
 *
 * @param script - The script.
 * @param subject - The engine and its state machine.
 * @param file - Path of the recording. An existing file is overwritten.
 */
export function recordRun(script: Script, subject: SimulationSubject, file: string): RunReport {
  const descriptor = fs.openSync(file, 'w');
  try {
    return recordScript(script, subject, { write: (block) => fs.writeFileSync(descriptor, block) });
  } finally {
    fs.closeSync(descriptor);
  }
}
