import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { addMemberCommands } from './member.js';

it('the list of members says if a change is pending', async () => {
  const document = { index: 7, members: [], waitsFor: 'a change is being committed' };
  const server = createServer((_, response) => response.end(JSON.stringify(document)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const program = new Command();
  addMemberCommands(program);
  await program.parseAsync(['member', 'list', '--endpoint', `http://127.0.0.1:${port}`], { from: 'user' });
  expect(write).toHaveBeenCalledWith(expect.stringContaining(document.waitsFor));
});
