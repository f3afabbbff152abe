// The `prepare` script of the root package: builds the program `synod` when npm installs this repository from a git URL.
// npm and pnpm also run it after every installation in a clone, where it does nothing.
import * as fs from 'node:fs';
import * as path from 'node:path';

// npm sets this variable only while it prepares a git dependency, in a temporary clone.
if (process.env._PACOTE_NO_PREPARE_ !== undefined) {
  // Otherwise the installation below would run this script again.
  delete process.env._PACOTE_NO_PREPARE_;
  const { pnpm, root, setup } = await import('./pm.mjs');
  // npm has just installed the dependencies of the root alone, and has ignored the lock file.
  fs.rmSync(path.join(root, 'node_modules'), { recursive: true, force: true });
  await setup();
  const quietly = '--output-logs=errors-only';
  process.exitCode = await pnpm(['exec', 'turbo', 'run', 'build', '--filter=@synod/cluster', quietly]);
}
