// `npm run demo`, `sim`, `bench`, `histories`, `lab` and `docs`: finds the workspace whose package.json has a script of this
// name in the form `node FILE ...`, builds it, and runs the file in the same process. So Ctrl-C reaches the program
// directly, without a shell or npm in between.
import * as path from 'node:path';
import { pathToFileURL } from 'node:url';
import { pnpm, root, say, setup, workspaces } from './pm.mjs';

await main(process.argv.slice(2));

async function main(args) {
  const [name, ...rest] = args;
  const owner = workspaces().find(({ manifest }) => /^node \S+/.test(manifest.scripts?.[name] ?? ''));
  if (owner === undefined) {
    say(`no workspace has a script called ${name} that starts with "node FILE"`);
    process.exit(1);
  }
  await setup();
  say(`building ${owner.name}`);
  const quietly = ['--output-logs=errors-only', '--log-prefix=none', '--log-order=grouped'];
  // The site takes a minute to build, so it shows its progress.
  const task = name === 'docs' ? ['site', '--output-logs=new-only'] : ['build', ...quietly];
  const code = await pnpm(['exec', 'turbo', 'run', ...task, `--filter=${owner.name}`]);
  if (code !== 0) process.exit(code);
  const [file, ...own] = owner.manifest.scripts[name].split(/\s+/).slice(1);
  const program = path.join(root, owner.directory, file);
  endWithParent();
  process.argv = [process.argv[0], program, ...own, ...rest];
  await import(pathToFileURL(program).href);
}

// Ends this process when its parent has exited. Killing npm ends npm and its shell, but not the processes that they
// started. Without this check, a demo would continue to run in the background.
function endWithParent() {
  const parent = process.ppid;
  const watch = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(watch);
    process.kill(process.pid, 'SIGTERM');
  }, 500);
  watch.unref();
}
