// Checks the pending changesets before `changeset version` removes them, so that no release breaks the rules for versions.
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { say } from './pm.mjs';
import { checkPending } from './release-versions.mjs';

const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-pending-'));
try {
  await checkPending(scratch);
} catch (error) {
  say(error.message);
  process.exitCode = 1;
} finally {
  fs.rmSync(scratch, { recursive: true, force: true });
}
