import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import Module from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { balance } from '../undici.js';
import { checkUndiciVersion } from './undici-version.js';

/** Returns the path of a module in a project that has this version of undici. */
function moduleBeside(version: string): string {
  const project = mkdtempSync(join(tmpdir(), 'synod-'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  mkdirSync(join(project, 'node_modules/undici'), { recursive: true });
  writeFileSync(join(project, 'node_modules/undici/package.json'), JSON.stringify({ version }));
  return join(project, 'main.js');
}

it.each(['6.29.2', '7.30.5', '8.6.0'])('balance refuses undici %s, and names its copy', (version) => {
  const beside = Module.createRequire(moduleBeside(version));
  const spy = vi.spyOn(Module, 'createRequire').mockReturnValue(beside);
  onTestFinished(() => spy.mockRestore());
  expect(() => balance(['http://127.0.0.1:1'])).toThrow(
    `8.7 or newer, but ${beside.resolve('undici/package.json')} has ${version}`,
  );
});

it.each(['8.7.0', '8.14.1', '9.0.0-rc.1', '10.0.0'])('accepts undici %s', (version) => {
  expect(() => checkUndiciVersion(moduleBeside(version))).not.toThrow();
});

it('accepts a bundle, which has no path from which to look', () => {
  expect(() => checkUndiciVersion(undefined as never)).not.toThrow();
});

it('the package can be installed beside any undici', () => {
  const manifest = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'));
  expect(manifest.peerDependencies).toEqual({ undici: '*' });
});
