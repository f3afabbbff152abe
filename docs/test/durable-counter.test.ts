/** The section "A durable cluster" in the READMEs of both engines, on real processes. Only the ports and the pace are changed. */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { cleanUp, reservePorts, Subprocess } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';

// Inside the project, so that packages are found as in a user's project.
const project = new URL(`./counter-${process.pid}/`, import.meta.url);
const ids = ['n1', 'n2', 'n3'];

afterEach(async () => {
  await cleanUp();
  await rm(project, { recursive: true, force: true });
});

it.each(['raft', 'paxos'])(
  'a counter on %s grows from one node to three, and survives kills',
  async (engine) => {
    const { program, threePeers } = await readExample(engine);
    await mkdir(project);
    await writeFile(new URL('counter.mjs', project), program);
    const alone = start('n1');
    await expectCounting([alone], 0);
    await alone.stop();

    await writeFile(new URL('counter.mjs', project), program.replace(/^const peers = .*/m, threePeers));
    const first = start('n1');
    const added = [start('n2'), start('n3')];
    await first.printed('voters: n1,n2,n3');
    await expectCounting([first, ...added], highestOf([alone]));

    await first.stop();
    await expectCounting(added, highestOf([alone]));
    const beforeReturn = highestOf(added);
    const returned = start('n1');
    await expectCounting([returned], beforeReturn);

    await Promise.all([returned, ...added].map((node) => node.stop()));
    await expectCounting(ids.map(start), highestOf([returned, ...added]));
    expect(
      JSON.parse(await readFile(new URL(`data/${engine}/n3/members.json`, project), 'utf8')),
    ).toMatchObject({
      engine,
    });
  },
);

async function readExample(engine: string) {
  const firstPort = await reservePorts(ids.length);
  const readme = await readFile(new URL(`../../packages/${engine}/README.md`, import.meta.url), 'utf8');
  const page = readme.replaceAll(/:74[13](\d)/g, (_, at) => `:${firstPort + Number(at) - 1}`);
  const [, program = '', threePeers = ''] =
    /## A durable cluster.*?```js\n(.*?)```.*?```ts\n(.*?)\n```/s.exec(page) ?? [];
  return { program: program.replace('setTimeout(1000)', 'setTimeout(50)'), threePeers };
}

function start(id: string): Subprocess {
  return new Subprocess([process.execPath, 'counter.mjs', id], { cwd: project });
}

/** Waits until each node has counted further. All totals of its process must be in order, and above `earlier`. */
async function expectCounting(nodes: readonly Subprocess[], earlier: number): Promise<void> {
  const goal = Math.max(earlier, highestOf(nodes)) + 10;
  for (const node of nodes) {
    await expect.poll(() => highestOf([node])).toBeGreaterThan(goal);
    const totals = totalsOf(node);
    expect(totals[0]).toBeGreaterThan(earlier);
    expect(totals).toEqual([...totals].sort((left, right) => left - right));
  }
}

function highestOf(nodes: readonly Subprocess[]): number {
  return Math.max(0, ...nodes.flatMap(totalsOf));
}

function totalsOf({ stdout }: Subprocess): readonly number[] {
  return (stdout.match(/(?<=reads )\d+(?=\n)/g) ?? []).map(Number);
}
