/**
 * Follows the deployment guide with the exact command lines, environments and probes of the files in `deploy`. The test
 * plays the supervisor, the name service and the load balancer. Part of `npm test -- --all --long`.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { cleanUp, eventually, runCommand } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, test } from 'vitest';
import { compose, kubernetes, systemd } from './deployment-files.js';
import { founders, requireSite, Site } from './deployment-site.js';

const cases = [systemd, compose, kubernetes].flatMap((read) => [
  { name: `the program with ${read.name}`, read: () => read(false) },
  { name: `an application with ${read.name}`, read: () => read(true) },
]);

afterEach(cleanUp);

describe('the deployment guide', () => {
  test.for(cases)('$name', { timeout: 300_000 }, async ({ read }, context) => {
    requireSite(context);
    const site = await Site.create(read());
    const { deployment } = site;

    // Before names resolve, the nodes are alive but not ready.
    let nodes = await site.startAll(founders);
    for (const { setting, machine } of nodes) {
      const { ready, alive } = deployment.probes(setting);
      const port = deployment.isApplication ? 'http://localhost:8080' : 'https://localhost:8701';
      await eventually(() => machine.start({ command: ['curl', '-ksS', `${port}/v1/health`] }).result());
      for (const probe of alive) await eventually(() => machine.start(probe).result());
      await expect(machine.start(ready).result()).rejects.toThrow();
    }
    await site.admit(nodes);
    const writers = [site.write(), site.write()];
    if (!deployment.isApplication) await site.monitor();

    // Each node comes back with another address.
    for (const at of nodes.keys()) await site.restart(nodes, at);

    await site.stop(nodes.pop(), nodes[0]);
    await fs.rm(site.volume(2), { recursive: true });
    nodes.push(await site.start({ id: 'n4', slot: deployment.replacementSlot, cluster: 'orders' }));
    await site.publish(nodes.slice(2));
    await expect.poll(() => site.operate('synod member list')).toContain('n4 ');
    expect(await site.operate('synod member replace n3 n4')).toMatch(/n1 .*\nn2 .*\nn4 +(voter|leader).*\n$/);
    await site.admit(nodes.slice(2));
    // A founder's options still name n3, on Kubernetes at the address of n4.
    for (const at of [0, 2]) await site.restart(nodes, at);

    const writes = await site.expectNoFailedWrite(writers);

    const backup = await site.operate('synod backup monday.backup && synod backup verify monday.backup');
    // Every write counts once, and the store's revision starts at 1.
    if (!deployment.isApplication) expect(backup).toContain(`revision ${writes + 1},`);
    const restoredMs = Date.now();
    for (const node of nodes) await site.stop(node);
    await site.operate('synod restore monday.backup --data restored --ids n1,n2,n3 --cluster orders-2');
    for (const { id, slot } of founders) {
      await runCommand(
        'sh',
        '-ec',
        'rm -rf "$1"; mkdir "$1"; cp -R "$0" "$1/data"',
        path.join(site.home, 'restored', id),
        site.volume(slot),
      );
    }
    nodes = await site.startAll(founders.map((founder) => ({ ...founder, cluster: 'orders-2' })));
    await site.admit(nodes);
    const next = await eventually(() => site.operate(`${site.writeCommand} --fail`));
    const number = Number(/\d+/.exec(next)?.[0]);
    // The application's counter continues. The store's revision continues from the time of the restore in microseconds.
    if (deployment.isApplication) expect(number).toBe(writes + 1);
    else expect(number).toBeGreaterThan(1000 * restoredMs);
  });
});
