/** What a bundler makes of the built `synod/client` for a browser. */
import { build } from 'esbuild';
import { expect, it } from 'vitest';

it("the browser's bundle has nothing of the server, and needs no module of Node.js", async () => {
  const { metafile, outputFiles, warnings } = await build({
    stdin: { contents: "export * from 'synod/client';", resolveDir: import.meta.dirname },
    bundle: true,
    platform: 'browser',
    format: 'esm',
    write: false,
    metafile: true,
    logLevel: 'silent',
  });
  const packages = Object.keys(metafile.inputs).flatMap((file) => /([^/]+)\/dist\//.exec(file)?.[1] ?? []);
  const text = outputFiles[0]?.text ?? '';
  expect(warnings).toEqual([]);
  expect([...new Set(packages)].sort()).toEqual(['core', 'synod', 'transport-ws']);
  expect(Object.keys(metafile.inputs).filter((file) => file.includes('node_modules'))).toEqual([]);
  expect(text).toContain('function createClient(');
  expect(text).not.toMatch(/function (expose|createWebSocketServer|machine|copyPlain)\(|["']node:/);
});
